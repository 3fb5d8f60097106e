/** The OpenAPI document against the registered routes and against real responses. */
import { fastify } from 'fastify';
import { expect, onTestFinished, test } from 'vitest';
import { RequestMemory } from '../../../../src/server/memory/index.ts';
import { Fixtures, openEmbedded } from '../../../../src/embedded/index.ts';
import { realEnv } from '../../../../src/io/index.ts';
import { HttpServer } from '../../../../src/server/http/app.ts';
import { HTTP_LIMITS } from '../../../../src/server/http/limits.ts';
import { ROUTES, addRoute } from '../../../../src/server/http/routes.ts';
import { startServer } from '../../../../src/server/index.ts';
import { served } from '../../../unit/server/http/served.ts';

async function documentOf(url: string) {
  const document = JSON.parse(await (await fetch(`${url}/api/openapi.json`)).text());
  const routes = Object.keys(document.paths).flatMap((path) =>
    Object.keys(document.paths[path]).map((method) => ({
      method: method.toUpperCase(),
      path,
      operation: document.paths[path][method],
    })),
  );
  return { document, routes };
}

test('the document has exactly the registered routes, and describes each parameter', async () => {
  const connection = await openEmbedded();
  const http = await HttpServer.start({
    connection,
    env: realEnv({ workersMax: 0 }),
    limits: HTTP_LIMITS,
    memory: new RequestMemory(),
    advertiser: { advertised: null },
    fixtures: new Fixtures(connection),
  });
  await http.close();
  await connection.close();
  const registered = http.routes.filter((route) => !route.startsWith('HEAD '));
  const { routes } = await documentOf((await served()).url);
  const documented = routes.map(
    ({ method, path }) => `${method} ${path.replace('{table}', ':table')}`,
  );
  expect(documented.sort()).toEqual(registered.sort());
  expect(registered).toEqual(expect.arrayContaining(Object.keys(ROUTES)));
  for (const { method, path, operation } of routes) {
    for (const { name, schema } of operation.parameters)
      expect(schema, `${path} ${name}`).toBeDefined();
    const url = path.replace('{table}', ':table');
    const { body } = ROUTES[`${method} ${url}`] ?? ROUTES[`POST ${url}`];
    if (body.length === 0) continue;
    const { properties } = operation.requestBody.content['application/json'].schema;
    expect(Object.keys(properties), path).toEqual(body);
  }
});

test('a route cannot be added without its declaration or its access check', () => {
  const add = (name: string) => () => addRoute(fastify(), name, () => 'data');
  expect(add('GET /api/secrets')).toThrow('GET /api/secrets is declared');
  expect(add('GET /api/tables')).toThrow('GET /api/tables checks its caller');
});

test('each route asks for the credentials that the document names', async () => {
  const tokens = [{ name: 'reader', token: 'r' }];
  const server = await startServer({ http: { port: 0, api: { auth: { tokens } } } });
  onTestFinished(() => server.close());
  const url = server.addresses.http!;
  for (const { method, path, operation } of (await documentOf(url)).routes) {
    const statusAs = async (headers: Record<string, string>) => {
      const response = await fetch(url + path.replace('{table}', 't'), { method, headers });
      await response.text();
      return response.status;
    };
    expect((await statusAs({})) === 401, path).toBe(operation.security.length > 0);
    expect((await statusAs({ authorization: 'Bearer r' })) === 403, path).toBe(
      operation.description === 'For administrators.',
    );
  }
});

test('responses match their schemas', async () => {
  const { url, connection } = await served();
  await connection.table('t').put('r', { 'f:q': 'v' });
  await connection.admin.flush();
  const { document } = await documentOf(url);
  const xid = { format: 1, gtrid: 'aa', bqual: '' };
  const load = { row: 'cg==', put: { 'f:cQ==': '' } };
  const requests: [path: string, body?: object][] = [
    ...['/health', '/advertise', '/api/status', '/api/config', '/api/tso', '/api/tables'],
    ...['', '/regions', '/files', '/history', '/rows', '/row?row=r', '/explain'].map(
      (route) => `/api/tables/{table}${route}`,
    ),
  ].map((path) => [path]);
  requests.push(
    ['/api/tables/{table}/put', { row: 'r', cells: { 'f:q': '' } }],
    ['/api/tables/{table}/delete', { row: 'r' }],
    ['/api/transaction/fence', { producer: 'p' }],
    ['/api/transaction/begin', { label: 'a', isolation: 'snapshot' }],
    ['/api/transaction/load?label=a&table=t&seq=0', load],
    ['/api/transaction/get?label=a&table=t&row=cg=='],
    ['/api/transaction/prepare', { label: 'a' }],
    ['/api/transaction/commit', { label: 'a' }],
    ['/api/transaction/list'],
    ['/api/xa/start', { xid }],
    ['/api/xa/recover'],
  );
  // Fastify is the JSON Schema validator at hand.
  const validator = fastify({ ajv: { customOptions: { coerceTypes: false, strict: false } } });
  for (const [name, body] of Object.entries(document.components.schemas)) {
    validator.post(`/${name}`, { schema: { body } }, () => 'valid');
  }
  for (const [path, body] of requests) {
    const method = body === undefined ? 'get' : 'post';
    const response = await fetch(url + path.replace('{table}', 't'), {
      method,
      body: JSON.stringify(body),
    });
    const payload = (await response.json()) as object;
    expect(response.status, JSON.stringify(payload)).toBe(200);
    const { schema } =
      document.paths[path.split('?')[0]!][method].responses[200].content['application/json'];
    const checked = await validator.inject({
      method: 'POST',
      url: `/${schema.$ref.split('/').at(-1)}`,
      payload,
    });
    expect(checked.body, path).toBe('valid');
  }
});
