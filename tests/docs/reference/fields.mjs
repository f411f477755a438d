// Renders the fields of the CustomResourceDefinition.
import assert from 'node:assert/strict';
import { load } from 'js-yaml';
import { read } from '../manual.mjs';
import { code, table } from './table.mjs';

/**
 * @typedef {object} Schema
 * @property {string} [type]
 * @property {string} [description]
 * @property {string[]} [required]
 * @property {Schema[]} [anyOf]
 * @property {Record<string, Schema>} [properties]
 * @property {Schema} [items]
 * @property {Schema} [additionalProperties]
 */

const HEAD = ['Field', 'Meaning'];

/** Types of Kubernetes itself. Their fields need no rows. */
const WELL_KNOWN = /Ref$|^resources$/;

/** Fields of a connection that `redis` and each role have too. Only their `host` needs a row of its own. */
const OF_CONNECTION = ['db', 'passwordSecretRef', 'port', 'tls', 'username'];

const LEGEND =
  'A list is marked with `[]`, and a map with `.*`. `kubectl explain cabloycluster.spec.FIELD` shows each type.';

/** @type {{spec: Schema, status: Schema}} */
export const SCHEMA = load(read('crds/cabloyclusters.yaml')).spec.versions[0].schema.openAPIV3Schema.properties;

/**
 * Returns the schema of an entry of a list or map, or else the schema itself.
 * @param {Schema} schema
 */
const entry = schema => schema.items ?? schema.additionalProperties ?? schema;

/**
 * Returns the fields that are not deprecated.
 * @param {Schema} schema
 */
export const children = schema =>
  Object.entries(entry(schema).properties ?? {}).filter(([, it]) => !it.description?.startsWith('Deprecated'));

/**
 * Returns the name of a field, with the mark of a list or a map.
 * @param {[string, Schema]} field
 */
function marked([name, schema]) {
  if (schema.items) return `${name}[]`;
  return schema.additionalProperties ? `${name}.*` : name;
}

/** @param {Schema} schema */
const meaningOf = schema => schema.description?.replace(/\sDefault:\snone\./, '') ?? '';

/**
 * Returns whether a field must be written. If it has a former name, the schema accepts either name with `anyOf`.
 * @param {string} name
 * @param {Schema} holder
 */
const isRequired = (name, holder) => [holder, ...(holder.anyOf ?? [])].some(it => it.required?.includes(name));

/**
 * Returns the rows of a field and of all fields in it.
 * @param {[string, Schema]} field
 * @param {Schema} parent
 * @param {string} prefix path of the parent
 * @param {Map<string, string>} seen first path of each set of fields
 * @returns {string[][]}
 */
function rows(field, parent, prefix, seen) {
  const [name, schema] = field;
  const path = prefix + marked(field);
  if (/^redis\.(roles\.\*\.)?$/.test(prefix) && OF_CONNECTION.includes(name)) return [];

  const required = isRequired(name, entry(parent)) ? 'Required. ' : '';
  const meaning = required + meaningOf(schema);
  const inner = children(schema);
  if (inner.length === 0) return [[code(path), meaning]];
  if (path === 'redis.connections.*') return [[code(path), `${meaning} Each is [a connection](#a-connection).`]];
  if (path === 'redis.secretRef') return [[code(path), `${meaning} Fields as in [a connection](#a-connection).`]];
  if (WELL_KNOWN.test(name) && inner.every(([, it]) => !it.properties)) {
    const names = inner.map(([innerName]) => innerName);
    return [[code(`${path}: {${names.join(', ')}}`), meaning]];
  }

  const shape = JSON.stringify(inner);
  const first = seen.get(shape);
  if (first) return [[code(path), `${meaning} Fields as in ${code(first)}.`]];
  seen.set(shape, path);
  return [[code(path), meaning], ...inner.flatMap(it => rows(it, schema, `${path}.`, seen))];
}

/**
 * Returns the paragraphs about a connection to Redis.
 * @param {Schema} redis
 */
function connection(redis) {
  const { connections, roles } = redis.properties ?? {};
  for (const holder of [redis, roles, connections]) {
    const missing = OF_CONNECTION.filter(name => !entry(holder).properties?.[name]);
    assert.deepEqual(missing, [], 'redis, a role and a connection no longer share these fields');
  }
  const [short, full] = [redis, entry(connections)].map(holder => holder.properties?.secretRef.properties);
  assert.deepEqual(short, full, 'redis.secretRef no longer has the fields of a connection');
  const seen = new Map();
  const ownRows = children(connections).flatMap(it => rows(it, connections, '', seen));
  const shared = [
    `You can also write these fields beside \`redis.host\`, or in a role: ${OF_CONNECTION.map(code).join(', ')}.`,
    'A role without its own `host` takes their defaults from its connection.',
  ];
  return ['### A connection', table(HEAD, ownRows), shared.join('\n')];
}

/** Returns one section for each field of the spec, and one for the status. */
export function fields() {
  const seen = new Map();
  const spec = children(SCHEMA.spec).flatMap(field => {
    const [name, schema] = field;
    const section = [`## ${name}`, table(HEAD, rows(field, SCHEMA.spec, '', seen))];
    return name === 'redis' ? [...section, ...connection(schema)] : section;
  });
  const status = children(SCHEMA.status).map(field => [code(marked(field)), meaningOf(field[1])]);
  const hint = '`kubectl explain cabloycluster.status.FIELD` describes the inner fields.';
  return [LEGEND, ...spec, '## status', hint, table(HEAD, status)].join('\n\n');
}
