/** Reading and changing rows over HTTP, and what the console shows of a table's storage. */
import { request } from 'node:http';
import { expect, onTestFinished, test, vi } from 'vitest';
import { codecs, declareTable, orderedKey, withDefault } from '../../../../src/index.ts';
import { startServer } from '../../../../src/server/index.ts';
import { byteTextOf } from '../../../../src/server/http/api/byte_text.ts';
import { seeded } from '../../../../src/io/index.ts';
import { served } from '../../../unit/server/http/served.ts';

const KEYS = ['a', 'b', 'b1', 'b2', 'c', 'm', 'm\0', 'z'];

async function filled() {
  const server = await served();
  const families = [{ name: 'f', VERSIONS: 3 }, 'g'];
  await server.connection.admin.createTable({ name: 'u', families, SPLITS: ['b2', 'm'] });
  const table = server.connection.table('u');
  for (const key of KEYS) await table.put(key, { 'f:q': key, 'g:q': 'é' }, { ts: 1 });
  const get = (route: string, query: Record<string, string> = {}): Promise<Record<string, never>> =>
    server.send('GET', `/api/tables/u/${route}?${new URLSearchParams(query).toString()}`) as never;
  const post = (route: string, body: object, headers = {}) =>
    server.send('POST', `/api/tables/u/${route}`, body, headers);
  return { ...server, table, get, post };
}

const keysOf = (page: Record<string, unknown>) =>
  (page['rows'] as { row: string }[]).map(({ row }) => row.replace('\\x00', '\0'));

test.each(['false', 'true'])(
  'paging returns each selected row once; reversed: %s',
  async (reversed) => {
    const { get } = await filled();
    for (const [prefix, start, stop] of [
      ['', '', ''],
      ['b', '', ''],
      ['b', 'b1', ''],
      ['b', 'a', 'b2'],
      ['b', 'c', ''],
      ['', 'b', 'b'],
      ['', 'c', 'b'],
      ['m', '', 'z'],
    ] as const) {
      const found = [];
      for (let after: string | undefined = ''; after !== undefined;) {
        const page: Record<string, never> = await get('rows', {
          prefix,
          start,
          stop,
          after,
          reversed,
          limit: '2',
        });
        if (after !== '') expect(keysOf(page)).not.toEqual([]);
        found.push(...keysOf(page));
        after = page['next_after'];
      }
      const wanted = (key: string) =>
        key.startsWith(prefix) && key >= start && (!stop || key < stop);
      if (reversed === 'true') found.reverse();
      expect(found, `${prefix} ${start} ${stop}`).toEqual(KEYS.filter(wanted));
    }
  },
);

test('filters, columns, versions and as_of apply', async () => {
  const { get, table } = await filled();
  const first = await table.put('a', { 'f:q': 'two' }, { ts: 2 });
  const second = await table.put('a', { 'f:q': 'three' }, { ts: 3 });
  expect(keysOf(await get('rows', { filter: "ValueFilter(=, 'binary:m\\x00')" }))).toEqual(['m\0']);
  expect(await get('row', { row: 'a', column: 'f:q', versions: '2' })).toMatchObject({
    cells: [
      { family: 'f', qualifier: 'q', ts: '3', tso: String(second), value: 'three' },
      { family: 'f', qualifier: 'q', ts: '2', tso: String(first), value: 'two' },
    ],
  });
  expect(await get('rows', { limit: '1', column: 'f', as_of: String(first) })).toMatchObject({
    rows: [{ cells: [{ value: 'two' }] }],
  });
  const as_of = new Date(Number(second >> 18n)).toISOString();
  for (const form of ['now', '-0s', String(second >> 18n), as_of.replace('T', ' ').slice(0, -1)]) {
    expect(await get('rows', { limit: '1', as_of: form }), form).toMatchObject({ code: 200 });
  }
  const resolved = async (form: string) => (await get('rows', { as_of: form }))['as_of'];
  expect(await resolved('-0s')).toMatch(/^\d{4}-.*Z$/);
  expect([await resolved(String(first)), await resolved('now')]).toEqual([
    String(first),
    undefined,
  ]);
  expect(await get('row', { row: 'YQ==', encoding: 'base64', as_of })).toMatchObject({
    cells: [{ value: 'dGhyZWU=' }, { value: 'w6k=' }],
  });
  expect(await get('row', { row: 'none' })).toMatchObject({ code: 200, cells: [] });
});

test('wide rows and long values are cut on request, and say so', async () => {
  const { get, table } = await filled();
  await table.put('a', { 'f:q': 'aéé' });
  expect(await get('row', { row: 'a', max_cells: '1', max_value_bytes: '4' })).toMatchObject({
    cells: [{ value: 'aé', size: 5 }],
    more_cells: 1,
  });
});

test('a page of large rows ends early and names its successor', async () => {
  const { get, table } = await filled();
  for (const key of ['a', 'b']) await table.put(key, { 'f:q': new Uint8Array(4.5 * 2 ** 20) });
  const page = await get('rows', { max_value_bytes: '1' });
  expect([keysOf(page), page['next_after']]).toEqual([['a', 'b'], 'b']);
});

test('a scan is stopped once its client has gone', async () => {
  const { url, connection, table } = await filled();
  const scan = vi.spyOn(table as { scan(options: object, check: () => void): unknown }, 'scan');
  const asked = request(`${url}/api/tables/u/rows`).on('error', () => undefined);
  vi.spyOn(connection, 'table').mockReturnValue(table);
  await new Promise((resolve) => asked.on('response', resolve).end());
  const { signal } = scan.mock.calls[0]![0];
  expect(signal.aborted).toBe(false);
  asked.destroy();
  await vi.waitFor(() => expect(signal.aborted).toBe(true), { timeout: 30_000, interval: 5 });
});

test('bad reads are refused with their cause', async () => {
  const { get, send } = await filled();
  for (const [query, code, message] of [
    [{ limit: '1001' }, 400, 'limit'],
    [{ filter: 'Nonsense(' }, 400, 'Filter'],
    [{ column: 'nope' }, 400, 'nope'],
    [{ as_of: 'yesterday' }, 400, 'as_of'],
    [{ as_of: '2020-01-01T00:00:00Z' }, 410, 'history'],
    [{ as_of: '2020-01-01T01:00:00 01:00' }, 410, '2020-01-01T00:00:00'],
    [{ as_of: '2020-02-30T00:00:00Z' }, 400, 'as_of'],
    [{ prefix: 'a b', encoding: 'base64' }, 400, 'prefix'],
  ] as const) {
    expect(await get('rows', query)).toMatchObject({
      code,
      message: expect.stringContaining(message),
    });
  }
  for (const route of ['rows', 'row?row=a', 'explain', 'files', 'regions', 'history']) {
    expect(await send('GET', `/api/tables/none/${route}`)).toMatchObject({ code: 404 });
  }
});

test('the text encoding keeps text readable and loses no bytes', () => {
  const text = byteTextOf({});
  expect(text.write(Buffer.from('José "a\\"\n\\x41'))).toBe('José "a\\"\\x0A\\x5Cx41');
  expect(text.write(Uint8Array.of(0x61, 0xff))).toBe('a\\xFF');
  const random = seeded(1);
  const pieces = ['\\', 'x', '4', '1', '\0', 'é', '\u202e', '\ufeff'].map((one) =>
    Buffer.from(one),
  );
  pieces.push(Buffer.of(0xc3));
  for (let run = 0; run < 2000; run++) {
    const bytes = Buffer.concat(
      Array.from({ length: 6 }, () => pieces[random.int(pieces.length)]!),
    );
    expect(Buffer.compare(text.read(text.write(bytes), 'value'), bytes)).toBe(0);
  }
});

test('put and delete change the row', async () => {
  const { post, table } = await filled();
  const { tso } = await post('put', {
    row: 'n\\x00',
    cells: { 'f:a': '\\xFF', 'f:b': '', 'g:': 'é' },
    ts: 7,
  });
  expect((await table.get('n\0'))!.toJSON()).toEqual({
    'f:a': '\\xFF',
    'f:b': '',
    'g:': '\\xC3\\xA9',
  });
  expect((await table.get('n\0'))!.cells[0]).toMatchObject({ ts: 7n, tso: BigInt(tso as string) });
  await post('delete', { row: 'n\\x00', columns: ['f:a', 'g'] });
  expect((await table.get('n\0'))!.toJSON()).toEqual({ 'f:b': '' });
  await post('delete', { row: 'n\\x00' });
  expect(await table.get('n\0')).toBeNull();
  expect(await post('put', { row: 'n\\x00', cells: { 'f:a': '' }, ts: 8 })).toMatchObject({
    hidden: ['f:a'],
  });
});

test('a change that may not be what was meant is refused', async () => {
  const { post, table } = await filled();
  for (const [route, body] of [
    ['delete', { row: 'a', colums: ['f:q'] }],
    ['delete?columns=f:q', { row: 'a' }],
    ['delete', { row: 'a', columns: [] }],
    ['delete', { row: 'a', columns: null }],
    ['delete', {}],
    ['put', { row: 'a', cells: { 'f:q': 1 } }],
    ['put', { row: 'a', cells: { f: 'v' } }],
    ['put', { row: 'a', cells: {} }],
    ['put', { row: 'a', cells: { 'f:q': '\ud800' } }],
  ] as const) {
    expect(await post(route, body), JSON.stringify(body)).toMatchObject({ code: 400 });
  }
  expect((await table.get('a'))!.toJSON()).toEqual({ 'f:q': 'a', 'g:q': '\\xC3\\xA9' });
});

test('with users, reads need a user and changes an administrator', async () => {
  const tokens = [
    { name: 'reader', token: 'r' },
    { name: 'root', token: 'a', admin: true },
  ];
  const server = await startServer({ http: { port: 0, api: { auth: { tokens } } } });
  onTestFinished(() => server.close());
  await server.connection.admin.createTable({ name: 't', families: ['f'] });
  const statusOf = async (route: string, token: string, body?: object, headers = {}) => {
    const response = await fetch(`${server.addresses.http}/api/tables/t/${route}`, {
      headers: { authorization: `Bearer ${token}`, ...headers },
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    });
    await response.text();
    return response.status;
  };
  for (const route of ['rows', 'row?row=a', 'explain', 'files', 'regions', 'history']) {
    expect([await statusOf(route, 'x'), await statusOf(route, 'r')]).toEqual([401, 200]);
  }
  for (const [route, body] of [
    ['put', { row: 'a', cells: { 'f:q': '' } }],
    ['delete', { row: 'a' }],
    ['flush', {}],
    ['compact', {}],
  ] as const) {
    expect(await statusOf(route, 'r', body)).toBe(403);
    expect(await statusOf(route, 'a', body, { origin: server.addresses.http })).toBe(200);
  }
});

test('a bare value is the first part of a key or is refused, and returned keys read back', async () => {
  const { connection, send } = await served();
  const fields = { state: withDefault(codecs.text, 'open'), n: codecs.int };
  const shops = await declareTable(connection, { name: 's', key: orderedKey('bytes'), fields });
  for (const code of ['8135', '88135']) await shops.put([Buffer.from(code)], { n: code.length });
  const get = (route: string) => send('GET', `/api/tables/s/${route}`);
  const [longer] = keysOf(await get('rows?prefix=88135'));
  expect(keysOf(await get('rows?prefix=88135'))).toEqual(['\\x3888135']);
  for (const query of ['start=[88135]', `start=${longer}`, 'where=n>4&where=state!=done'])
    expect(keysOf(await get(`rows?${query}`)), query).toEqual([longer]);
  expect((await get(`row?row=${longer}`))['cells']).toHaveLength(1);
  const post = (route: string, body: object) => send('POST', `/api/tables/s/${route}`, body);
  for (const refused of [
    ...['rows?start=88135', 'rows?stop=88135', 'row?row=88135', 'explain?row=88135'].map(get),
    post('delete', { row: '88135' }),
    post('put', { row: '88135', cells: { 'd:state': 'done' } }),
    post('cells', { start: '88135' }),
  ])
    expect((await refused)['message']).toContain('in brackets, [bytes]');
  expect(await shops.count({ where: { state: 'open' } })).toBe(2);
});

test.each(['a!b', 'a#b', '$a', 'a ', 'é', ''])('the token %j stops the start', async (token) => {
  const auth = { tokens: [{ name: 'job', token }] };
  await expect(startServer({ auth, http: { port: 0 } })).rejects.toThrow('job could never sign in');
});

test('transactions are listed in both directions, and their table adds no region', async () => {
  const { connection, send, url } = await served();
  for (const label of ['a', 'b', 'c']) {
    const transaction = connection.transaction({ label });
    await transaction.begin();
    if (label !== 'b') await transaction.rollback();
  }
  const labels = async (query: string) => {
    const page = await send('GET', `/api/transaction/list?limit=2&${query}`);
    const found = (page['transactions'] as { label: string }[]).map(({ label }) => label);
    return [found.join(''), page['next_after']] as const;
  };
  const [first, after] = await labels('reversed=true');
  const [second] = await labels(`reversed=true&after=${String(after)}`);
  expect([first, second, (await labels(''))[0]]).toEqual(['cb', 'a', 'ab']);
  const { length } = await connection.regions();
  expect(await (await fetch(`${url}/metrics`)).text()).toContain(`\ncellar_regions ${length}\n`);
});

test('regions, files, history and explain describe the storage', async () => {
  const { get, table, connection } = await filled();
  await connection.admin.flush('u');
  const first = await table.put('x', { 'f:q': '1' });
  const last = await table.put('y', { 'f:q': '2' });
  await connection.admin.flush('u');
  expect((await get('regions'))['regions']).toMatchObject([
    { start_key: '', end_key: 'b2', store_file_cells: 6 },
    { start_key: 'b2', end_key: 'm', store_file_cells: 4 },
    { start_key: 'm', end_key: '', store_file_cells: 8 },
  ]);
  expect((await get('files'))['files']).toContainEqual(
    expect.objectContaining({
      first_row: 'x',
      min_commit_tso: String(first),
      max_commit_tso: String(last),
    }),
  );
  const created = (await get('history'))['created_tso']!;
  expect(await get('rows', { as_of: created })).toMatchObject({ code: 200, rows: [] });
  expect((await get('explain', { prefix: 'c' }))['explanation']).toMatchObject({
    operation: 'scan',
    totals: { regionsRead: 1, regionsRuledOut: 2, rowsReturned: 1 },
  });
  expect((await get('explain', { row: 'x' }))['explanation']).toMatchObject({ operation: 'get' });
});

test('commas separate columns, and \\x2C is a comma in a name', async () => {
  const { connection, send } = await served();
  await connection.table('t').put('r', { 'f:a': 'v1', 'f:b': 'v2', 'f:a,b': 'v3', 'g:c': 'v4' });
  const valuesOf = async (list: string): Promise<unknown> =>
    JSON.stringify(await send('GET', `/api/tables/t/rows?column=${list}`)).match(/\bv\d/g);
  expect(await valuesOf('f:a,f:b')).toEqual(['v1', 'v2']);
  expect(await valuesOf('f:a%5Cx2Cb,g')).toEqual(['v3', 'v4']);
  expect(await send('GET', '/api/tables/t/rows?column=f:a,b')).toMatchObject({ code: 400 });
});

test('a table is created and given column types; bad requests change nothing', async () => {
  const { send, connection } = await served();
  const post = (route: string, body: object) => send('POST', `/api/tables/n/${route}`, body);
  for (const body of [
    {},
    { families: 'f' },
    { families: [null] },
    { families: ['f'], splits: 'm' },
    { families: ['f'], split: ['m'] },
  ]) {
    expect(await post('create', body), JSON.stringify(body)).toMatchObject({ code: 400 });
  }
  expect(await post('types', { types: { f: 'int' } })).toMatchObject({ code: 404 });
  for (const [name, error] of [
    ['hbase:meta', 'TableExistsException'],
    ['absent:t', 'NAMESPACE_NOT_FOUND'],
  ]) {
    const refusal = await send('POST', `/api/tables/${name}/create`, { families: ['f'] });
    expect([refusal['error'], Number(refusal['code']) < 500]).toEqual([error, true]);
  }
  const table = { families: ['f', { name: 'g', VERSIONS: 3 }], splits: ['\\x80'] };
  expect(await post('create', table)).toMatchObject({ code: 200 });
  expect(await post('create', table)).toMatchObject({ error: 'TableExistsException' });
  expect(await post('types', { types: { f: 'int', 'g:n': 'long' } })).toMatchObject({ code: 200 });
  for (const types of [['f'], { f: 'integer' }, { f: null, h: 'int' }]) {
    expect(await post('types', { types }), JSON.stringify(types)).toMatchObject({ code: 400 });
  }
  await post('types', { types: { 'g:n': null } });
  expect(await connection.admin.describeTable('n')).toMatchObject({
    attributes: { CELLAR_TYPES: '{"version":1,"columns":{"f":"int"}}' },
    families: [{ name: 'f' }, { name: 'g', attributes: { VERSIONS: '3' } }],
    splits: [{ length: 0 }, { 0: 0x80, length: 1 }],
  });
});
