#!/bin/sh
# Copies this app into the folder OUT, with the packages that the newest release of CabloyJS 4 on npm asks for.
#
# Usage: tests/apps/cabloy-v4/new-project.sh OUT
set -eu
here=$(cd "$(dirname "$0")" && pwd)
rm -rf "${1:?folder for the app}"
mkdir -p "$1"
cd "$1"
cp -R "$here/build" "$here/src" "$here/package.json" .

version=$(npm view 'cabloy@^4' version --json | node --print '
    [JSON.parse(fs.readFileSync(0))].flat().sort((a, b) => a.localeCompare(b, "en", {numeric: true})).pop()')
npm view "cabloy@$version" dependencies --json | node --eval '
    const [ranges, app] = [0, "package.json"].map(file => JSON.parse(fs.readFileSync(file)));
    for (const name in app.dependencies) app.dependencies[name] = ranges[name] || "^" + app.dependencies[name];
    fs.writeFileSync("package.json", JSON.stringify(app, null, 2));'
npm install --package-lock-only --ignore-scripts --no-audit --no-fund
echo "CabloyJS $version"
