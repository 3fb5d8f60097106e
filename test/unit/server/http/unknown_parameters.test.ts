/** A parameter that a route does not read is refused before the request runs. */
import { expect, test } from 'vitest';
import { ROUTES } from '../../../../src/server/http/routes.ts';
import { TASKS, membersOfTask } from '../../../../src/tools/tasks/index.ts';
import { served } from './served.ts';

async function start() {
  const { url } = await served();
  return async (route, body = undefined) => {
    const [method, path] = route.replace(':table', 't').split(' ');
    const headers = body && { 'content-type': 'application/json' };
    const response = await fetch(url + path, { method, headers, body: JSON.stringify(body) });
    return { status: response.status, text: await response.text() };
  };
}

const refusal = (text) => ({ status: 400, text: expect.stringContaining(text) });

test('every route of the API refuses one in its query and in its body', async () => {
  const send = await start();
  const routes = Object.entries(ROUTES).filter(([, { access }]) => access !== 'anyone');
  for (const [route, { body }] of routes) {
    expect(await send(`${route}?nonsense=1`), route).toEqual(refusal("'nonsense' in the query"));
    // This server allows no reset: reset.test.ts has those bodies.
    if (body.length === 0 || /advertise|reset|fixture/.test(route)) continue;
    expect(await send(route, { nonsense: 1 }), route).toEqual(refusal("'nonsense' in the body"));
  }
  expect(await send('PUT /advertise', { address: null, nonsense: 1 })).toEqual(refusal('address'));
});

test.each(['/health', '/live', '/metrics'])('%s ignores one', async (path) => {
  const send = await start();
  expect((await send(`GET ${path}?probe=1`)).status).toBe(200);
});

test.each([
  ['GET /api/tables/t/rows?asof=5', undefined, 'as_of'],
  ['GET /api/tables/t/regions?zzz=1', undefined, 'it takes encoding'],
  ['POST /api/tso?count=5', undefined, "send 'count' in the JSON body"],
  ['POST /api/transaction/commit', { label: 'a', one_phse: true }, 'one_phase'],
  ['POST /api/transaction/prepare', { label: 'a', expect: { row: 1 } }, "'row' in 'expect'"],
  ['POST /api/transaction/rollback', { items: [{ label: 'a' }, { lable: 'b' }] }, 'in an item'],
  ['POST /api/admin/tasks', { task: 'export', table: 't', out: '/out' }, 'tables'],
])('%s with %j changes nothing, and names the remedy', async (route, body, text) => {
  const send = await start();
  await send('POST /api/transaction/begin', { label: 'a' });
  expect(await send(route, body)).toEqual(refusal(text));
  expect((await send('GET /api/transaction/status?label=a')).text).toContain('"OPEN"');
});

test('the route of tasks takes the members of every task', () => {
  const members = new Set([...Object.keys(TASKS).flatMap(membersOfTask), 'client']);
  expect(new Set(ROUTES['POST /api/admin/tasks'].body)).toEqual(members);
});

const NAME = 'label txn_id server_id';
const XID = 'format gtrid bqual';
const START = 'job_id table prefix from allow_replay server_id';
const SUBTASK = 'subtask parallelism checkpoint';
const SELECTION = 'encoding column values server_id';

// prettier-ignore
test.each([
  ['GET /api/transaction/status', NAME, ''],
  ['POST /api/transaction/begin', '', 'server_id request_id job timeout idle_transaction_timeout label producer epoch prepared_timeout'],
  ['POST /api/transaction/load', `${NAME} table seq`, ''],
  ['POST /api/transaction/prepare', '', `${NAME} expect`],
  ['POST /api/transaction/commit', '', `${NAME} one_phase`],
  ['POST /api/transaction/rollback', '', NAME],
  ['POST /api/transaction/check', '', START],
  ['POST /api/transaction/join', '', `${START} sink ${SUBTASK}`],
  ['POST /api/transaction/takeover', '', `run epoch since settled server_id ${SUBTASK}`],
  ['POST /api/pins', '', 'lease owner'],
  ['POST /api/pins/renew', '', 'pin server_id lease owner'],
  ['POST /api/pins/release', '', 'pin server_id'],
  ['POST /api/tables/:table/cells', '', `${SELECTION} start stop limit refuse_ttl pin`],
  ['POST /api/tables/:table/changes', '', `${SELECTION} after_tso after ignore_ttl progress`],
  ['POST /api/xa/start', '', `${XID} request_id timeout`],
  ['POST /api/xa/load', `${XID} table seq txn_id`, ''],
  ['POST /api/xa/commit', '', `${XID} onephase`],
  ...['end', 'prepare', 'rollback', 'forget'].map((step) => [`POST /api/xa/${step}`, '', XID]),
  ['GET /api/xa/recover', 'limit after', ''],
])('%s knows what the released Flink connector sends', (route, query, body) => {
  const all = (names) => expect.arrayContaining(names.match(/\S+/g) ?? []);
  expect(ROUTES[route]).toMatchObject({ query: all(query), body: all(body) });
});
