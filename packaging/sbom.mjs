// Prints the SBOM of a release in SPDX 2.3: node packaging/sbom.mjs VERSION FOLDER
//
// FOLDER has a folder for each file of the release, with the list of components that notices.sh wrote.
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Returns a package of SPDX.
 * @param {string} name
 * @param {string} version
 * @param {string} licence
 */
function spdxPackage(name, version, licence) {
  return {
    SPDXID: `SPDXRef-${name}-${version}`.replace(/[^A-Za-z0-9.-]/g, '-'),
    name,
    versionInfo: version,
    // Old crates write MIT/Apache-2.0.
    licenseDeclared: licence.replace(/ ?\/ ?/g, ' OR '),
    downloadLocation: 'NOASSERTION',
    filesAnalyzed: false,
  };
}

const [release, folder] = process.argv.slice(2);
const SPDXID = 'SPDXRef-DOCUMENT';
const packages = new Map();
const relationships = [];
for (const file of readdirSync(folder)) {
  const artifact = spdxPackage(file, release, 'MIT');
  packages.set(artifact.SPDXID, artifact);
  relationships.push({ spdxElementId: SPDXID, relationshipType: 'DESCRIBES', relatedSpdxElement: artifact.SPDXID });
  for (const line of readFileSync(join(folder, file, 'licenses/components.tsv'), 'utf8')
    .trim()
    .split('\n')) {
    const [name, version, licence, url] = line.split('\t');
    const component = spdxPackage(name, version, licence);
    const externalRefs = [
      { referenceCategory: 'PACKAGE-MANAGER', referenceType: 'purl', referenceLocator: url.replaceAll('+', '%2B') },
    ];
    packages.set(component.SPDXID, { ...component, externalRefs });
    relationships.push({
      spdxElementId: artifact.SPDXID,
      relationshipType: 'DEPENDS_ON',
      relatedSpdxElement: component.SPDXID,
    });
  }
}

const sbom = {
  spdxVersion: 'SPDX-2.3',
  dataLicense: 'CC0-1.0',
  SPDXID,
  name: `cabloy-operator-${release}`,
  documentNamespace: `urn:uuid:${randomUUID()}`,
  creationInfo: { created: new Date().toISOString().replace(/\.\d+/, ''), creators: [`Tool: cabloy-sbom-${release}`] },
  packages: [...packages.values()],
  relationships,
};
console.log(JSON.stringify(sbom, null, 2));
