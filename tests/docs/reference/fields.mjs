// Renders the fields of the CustomResourceDefinition.
import { load } from 'js-yaml';
import { read } from '../manual.mjs';
import { code, table } from './table.mjs';

/**
 * @typedef {object} Schema
 * @property {string} [type]
 * @property {string} [description]
 * @property {string[]} [required]
 * @property {Record<string, Schema>} [properties]
 * @property {Schema} [items]
 * @property {Schema} [additionalProperties]
 */

const HEAD = ['Field', 'Type', 'Meaning'];

/** Types of Kubernetes itself. Their fields need no rows. */
const WELL_KNOWN = /Ref$|^resources$/;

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

/** @param {Schema} schema */
const typeOf = schema => (schema.items ? 'list' : schema.additionalProperties ? 'map' : (schema.type ?? 'any'));

/**
 * Returns the type with the names of its fields, such as `{key, name}`.
 * @param {Schema} schema
 */
function outline(schema) {
  const names = children(schema).map(([name]) => name);
  if (names.length === 0) return typeOf(schema);
  return `${schema.items ? 'list of ' : ''}${code(`{${names.join(', ')}}`)}`;
}

/**
 * Returns the rows of a field and of all fields in it.
 * @param {[string, Schema]} field
 * @param {Schema} parent
 * @param {string} prefix path of the parent
 * @param {Map<string, string>} seen first path of each set of fields
 * @returns {string[][]}
 */
function rows([name, schema], parent, prefix, seen) {
  const path = prefix + name;
  const required = entry(parent).required?.includes(name) ? ', required' : '';
  /** @param {string} type */
  const row = type => [code(path), type + required, schema.description?.replace(/\sDefault:\snone\./, '') ?? ''];
  const inner = children(schema);
  const isFlat = inner.every(([, it]) => !it.properties);
  if (inner.length === 0 || (WELL_KNOWN.test(name) && isFlat)) return [row(outline(schema))];

  const shape = JSON.stringify(inner);
  const first = seen.get(shape);
  if (first) return [row(`as ${code(first)}`)];
  seen.set(shape, path);
  const step = schema.items ? '[].' : schema.additionalProperties ? '.*.' : '.';
  return [row(typeOf(schema)), ...inner.flatMap(it => rows(it, schema, path + step, seen))];
}

/** Returns one section for each field of the spec, and one for the status. */
export function fields() {
  const seen = new Map();
  const spec = children(SCHEMA.spec).flatMap(it => [`## ${it[0]}`, table(HEAD, rows(it, SCHEMA.spec, '', seen))]);
  const status = children(SCHEMA.status).map(([name, it]) => [code(name), outline(it), it.description ?? '']);
  const hint = '`kubectl explain cabloycluster.status.FIELD` describes the inner fields.';
  return [...spec, '## status', hint, table(HEAD, status)].join('\n\n');
}
