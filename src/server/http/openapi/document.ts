/** Builds the OpenAPI 3.1 document of a server from its registered routes. */
import { ROUTES } from '../routes.ts';
import type { Route } from '../routes.ts';
import { parameterSchemas } from './parameters.ts';
import type { Schema } from './parameters.ts';
import { responseSchemas, schemaRef } from './responses.ts';

const DESCRIPTION =
  'TSOs, transaction ids and cell timestamps are decimal strings, because they need 64 bits. ' +
  'A server without users asks for no credentials. Every GET also answers HEAD.';

/** Returns the document for routes in the form `METHOD /path`. It leaves out HEAD. */
export function openApiDocument(routes: readonly string[]): Schema {
  const paths: Record<string, Record<string, Schema>> = {};
  for (const route of routes) {
    const [method, path] = route.split(' ') as [string, string];
    const operation = ROUTES[route] ?? (method === 'PUT' ? ROUTES[`POST ${path}`] : undefined);
    if (operation === undefined) continue;
    const item = (paths[path.replace(':table', '{table}')] ??= {});
    item[method.toLowerCase()] = describeOperation(method, path, operation);
  }
  return {
    openapi: '3.1.0',
    info: { title: 'Cellar', version: '1', description: DESCRIPTION },
    servers: [{ url: '/' }],
    paths,
    components: {
      schemas: responseSchemas(),
      securitySchemes: {
        basic: { type: 'http', scheme: 'basic' },
        bearer: { type: 'http', scheme: 'bearer' },
      },
    },
  };
}

function describeOperation(method: string, path: string, operation: Route): Schema {
  const { summary, returns, access, required = [] } = operation;
  const schemas = parameterSchemas(path);
  const query = operation.query.map((name) => ({
    name,
    in: 'query',
    required: method === 'GET' && required.includes(name),
    schema: schemas[name],
  }));
  const table = { name: 'table', in: 'path', required: true, schema: { type: 'string' } };
  const json = (name: string): Schema => ({ 'application/json': { schema: schemaRef(name) } });
  // The failures of these two have the schema of their success.
  const failure = returns === 'Oracle' || returns === 'Health' ? returns : 'Error';
  return {
    operationId: `${method.toLowerCase()}${path.replace(/\W+/g, '_')}`,
    tags: [/^\/api\/(tables|transaction|xa|admin)/.exec(path)?.[1] ?? 'server'],
    summary,
    ...(access === 'admin' ? { description: 'For administrators.' } : {}),
    security: access === 'anyone' ? [] : [{ basic: [] }, { bearer: [] }],
    parameters: path.includes(':table') ? [table, ...query] : query,
    ...(method === 'GET' ? {} : { requestBody: describeBody(path, operation) }),
    responses: {
      200: {
        description: 'OK',
        content: returns.includes('/') ? { [returns]: {} } : json(returns),
      },
      default: { description: 'The request failed.', content: json(failure) },
    },
  };
}

function describeBody(path: string, { takes, body, required = [] }: Route): Schema {
  if (takes !== undefined) return { content: Object.fromEntries(takes.map((type) => [type, {}])) };
  const schemas = parameterSchemas(path);
  const properties = Object.fromEntries(body.map((name) => [name, schemas[name]]));
  return {
    required: required.length > 0,
    content: { 'application/json': { schema: { type: 'object', properties, required } } },
  };
}
