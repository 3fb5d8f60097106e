/** Lists, describes, creates, alters and drops tables. HBase: RootResource, SchemaResource. */
import {
  asSentByHBase,
  changeOf,
  familyChangeOf,
  omittedEntryFamilies,
} from '../../../base/model/descriptors/changes.ts';
import {
  BY_SERVER,
  FAMILY_ATTRIBUTES,
  TABLE_ATTRIBUTES,
  findAttribute,
  isOnHBase,
  parseFamily,
  parseTable,
  whileDisabled,
} from '../../../base/model/index.ts';
import type {
  Attribute,
  FamilySchema,
  FamilySpec,
  TableSchema,
} from '../../../base/model/index.ts';
import { BINARY, MESSAGE_TYPES, TEXT } from './call.ts';
import type { Call } from './call.ts';
import type { RestDependencies } from './dependencies.ts';
import { NO_CACHE, OK, RestError, codeOf } from './exchange.ts';
import type { RestResponse } from './exchange.ts';
import { SCHEMA, TABLE_LIST } from './formats/messages.ts';
import type { RestFamily, Texts } from './formats/messages.ts';

/** Returns names as text, one a line. */
export const linesOf = (names: readonly string[]): string =>
  names.map((name) => `${name}\n`).join('');

/** Returns `, KEY => 'value'` for each attribute. */
export const attributesText = (texts: Texts): string =>
  Object.entries(texts)
    .map(([key, text]) => `, ${key} => '${text}'`)
    .join('');

/** `GET /`. */
export async function listTables(deps: RestDependencies, call: Call): Promise<RestResponse> {
  const names = await deps.connection.admin.listTables();
  const table = names.map((name) => ({ name }));
  return call.respond(TABLE_LIST, { table }, { text: linesOf(names), headers: NO_CACHE });
}

/** `GET /table/exists`. */
export async function tableExists(deps: RestDependencies, call: Call): Promise<RestResponse> {
  call.accept([TEXT, ...MESSAGE_TYPES, BINARY]);
  if (!(await deps.connection.admin.tableExists(call.name))) throw new RestError(404);
  return { status: 200, headers: NO_CACHE };
}

/** `GET /table/schema`. */
export async function getSchema(deps: RestDependencies, call: Call): Promise<RestResponse> {
  const table = asSentByHBase(await deps.connection.admin.describeTable(call.name));
  const attributes: Texts = { IS_META: 'false', ...table.attributes };
  const readOnly = attributes['READONLY'];
  const ColumnSchema = table.families.map(({ name, attributes: texts }) => ({
    name,
    attributes: texts,
    ttl: Number(texts['TTL']),
    maxVersions: Number(texts['VERSIONS']),
    compression: texts['COMPRESSION']!,
  }));
  const families = ColumnSchema.map(
    (f) => `{ NAME => '${f.name}'${attributesText(f.attributes)} }`,
  );
  const text = `{ NAME=> '${table.name}'${attributesText(attributes)}, COLUMNS => [ ${families.join(', ')} ] }`;
  const schema = {
    name: table.name,
    ColumnSchema,
    attributes,
    ...(readOnly !== undefined && { readOnly: readOnly.toLowerCase() === 'true' }),
  };
  return call.respond(SCHEMA, schema, { text, headers: NO_CACHE });
}

/**
 * `PUT` or `POST /table/schema` creates the table. Of an existing one, PUT replaces the whole
 * schema and so drops the families that it does not name; POST adds or replaces those it names.
 */
export async function putSchema(deps: RestDependencies, call: Call): Promise<RestResponse> {
  const { admin } = deps.connection;
  const { name } = call;
  const given = await call.read(SCHEMA);
  const families = given.ColumnSchema.map(familySpec);
  const attributes = toSpec(TABLE_ATTRIBUTES, given.attributes, { READONLY: given.readOnly });
  const parseSent = (): TableSchema => parseTable({ ...attributes, name, families }, BY_SERVER);
  const created = { status: 201, headers: { Location: call.url } };
  if (!(await admin.tableExists(name))) {
    const ofIndexes = isOnHBase(deps.connection) ? [] : omittedEntryFamilies(parseSent());
    try {
      await admin.createTable({ ...attributes, name, families: [...families, ...ofIndexes] });
    } catch (error) {
      if (codeOf(error) === 'TableExistsException') return { status: 304 };
      throw error;
    }
    return created;
  }
  const old = await admin.describeTable(name);
  const next = families.map((family) => keepConfiguration(old, parseFamily(family)));
  if (call.request.method === 'PUT') {
    await admin.alterTable(
      changeOf(old, { ...parseSent(), configuration: old.configuration, families: next }),
    );
    return created;
  }
  const changes = next.map((family) => familyChangeOf(familyOf(old, family.name), family));
  await admin.alterTable({ ...attributes, name, families: changes });
  return OK;
}

/** `DELETE /table/schema`: disables and drops the table. */
export async function dropTable(deps: RestDependencies, call: Call): Promise<RestResponse> {
  const { admin } = deps.connection;
  await whileDisabled(admin, call.name, () => admin.dropTable(call.name));
  return OK;
}

const familyOf = (table: TableSchema, name: string): FamilySchema | null =>
  table.families.find((family) => family.name === name) ?? null;

/** This API neither shows nor takes CONFIGURATION entries, so it must not remove them. */
function keepConfiguration(old: TableSchema, family: FamilySchema): FamilySchema {
  return { ...family, configuration: familyOf(old, family.name)?.configuration ?? {} };
}

function familySpec({ name, attributes, ttl, maxVersions, compression }: RestFamily): FamilySpec {
  if (name === undefined) throw new RestError(400, 'a ColumnSchema has no name');
  const typed = { TTL: ttl, VERSIONS: maxVersions, COMPRESSION: compression };
  return { ...toSpec(FAMILY_ATTRIBUTES, attributes, typed), name };
}

/** Known attributes are checked, others kept as METADATA. `typed` has protobuf's own fields. */
function toSpec(
  known: readonly Attribute[],
  texts: Texts,
  typed: Readonly<Record<string, unknown>>,
): Record<string, unknown> {
  const entries = Object.entries(texts);
  const isKnown = ([key]: [string, string]): boolean => findAttribute(known, key) !== undefined;
  return {
    ...Object.fromEntries(entries.filter(isKnown)),
    ...Object.fromEntries(Object.entries(typed).filter(([, value]) => value !== undefined)),
    METADATA: Object.fromEntries(entries.filter((entry) => !isKnown(entry))),
  };
}
