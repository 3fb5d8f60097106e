/** The namespace resources. HBase: NamespacesResource, NamespacesInstanceResource. */
import { parseTableName } from '../../../base/model/index.ts';
import type { Call } from './call.ts';
import type { RestDependencies } from './dependencies.ts';
import { OK, RestError, textResponse } from './exchange.ts';
import type { RestResponse } from './exchange.ts';
import { NAMESPACE, NAMESPACES, TABLE_LIST } from './formats/messages.ts';
import { attributesText, linesOf } from './tables.ts';

const exists = async ({ connection }: RestDependencies, name: string): Promise<boolean> =>
  (await connection.admin.listNamespaces()).includes(name);

/** HBase's status for a read of a missing namespace is 500. */
async function checkExists(deps: RestDependencies, name: string): Promise<void> {
  if (!(await exists(deps, name))) throw new RestError(500, `Namespace '${name}' does not exist.`);
}

/** `GET /namespaces`. */
export async function listNamespaces(deps: RestDependencies, call: Call): Promise<RestResponse> {
  const names = await deps.connection.admin.listNamespaces();
  return call.respond(NAMESPACES, { Namespace: names }, { text: linesOf(names) });
}

/** `GET /namespaces/name`. */
export async function getNamespace(deps: RestDependencies, call: Call): Promise<RestResponse> {
  await checkExists(deps, call.name);
  const properties = await deps.connection.admin.describeNamespace(call.name);
  const text = `{NAME => '${call.name}'${attributesText(properties)}}`;
  return call.respond(NAMESPACE, { properties }, { text });
}

/** `GET /namespaces/name/tables`: the names without the namespace. */
export async function namespaceTables(deps: RestDependencies, call: Call): Promise<RestResponse> {
  await checkExists(deps, call.name);
  const tables = await deps.connection.admin.listTables({ namespace: call.name });
  const names = tables.map((name) => parseTableName(name).qualifier);
  const table = names.map((name) => ({ name }));
  return call.respond(TABLE_LIST, { table }, { text: linesOf(names) });
}

/** `POST /namespaces/name`. */
export async function createNamespace(deps: RestDependencies, call: Call): Promise<RestResponse> {
  const { properties } = await call.read(NAMESPACE, { properties: {} });
  if (await exists(deps, call.name)) {
    return textResponse(
      403,
      `Namespace '${call.name}' already exists.  Use REST PUT to alter the existing namespace.`,
    );
  }
  await deps.connection.admin.createNamespace(call.name, properties);
  return { status: 201, headers: { Location: call.url } };
}

/** `PUT /namespaces/name`: replaces all properties. Without a body they stay. */
export async function alterNamespace(deps: RestDependencies, call: Call): Promise<RestResponse> {
  const unchanged = { properties: {} };
  const given = await call.read(NAMESPACE, unchanged);
  if (!(await exists(deps, call.name))) {
    return textResponse(403, `Namespace '${call.name}' does not exist. Create it with POST.`);
  }
  if (given !== unchanged) await deps.connection.admin.alterNamespace(call.name, given.properties);
  return OK;
}

/** `DELETE /namespaces/name`. */
export async function dropNamespace(deps: RestDependencies, call: Call): Promise<RestResponse> {
  if (!(await exists(deps, call.name))) {
    throw new RestError(404, `Namespace '${call.name}' does not exist.`);
  }
  await deps.connection.admin.dropNamespace(call.name);
  return OK;
}
