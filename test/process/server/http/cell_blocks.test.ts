/** Pins, scans and row changes over HTTP, with their binary bodies. */
import { expect, test } from 'vitest';
import { served } from '../../../unit/server/http/served.ts';

/** Decodes a cell block by HBase's KeyValue layout, as `row family:qualifier=value`. */
function cellsOf(block: Buffer): string[] {
  const cells = [];
  for (let at = 0; at < block.length; at += 4 + block.readUInt32BE(at)) {
    const valueAt = at + 12 + block.readUInt32BE(at + 4);
    const rowEnd = at + 14 + block.readUInt16BE(at + 12);
    const familyEnd = rowEnd + 1 + block[rowEnd]!;
    const text = (from: number, to: number) => block.toString('utf8', from, to);
    const column = `${text(rowEnd + 1, familyEnd)}:${text(familyEnd, valueAt - 9)}`;
    const value = text(valueAt, valueAt + block.readUInt32BE(at + 8)).trimEnd();
    cells.push(`${text(at + 14, rowEnd)} ${column}=${value}`);
  }
  return cells;
}

const post = (url: string, route: string, body: object) =>
  fetch(`${url}/api/tables/c/${route}`, { method: 'POST', body: JSON.stringify(body) });

async function pagesOf(url: string, body: object): Promise<string[][]> {
  const pages = [];
  for (let more = {}; ;) {
    const response = await post(url, 'cells', { ...body, ...more });
    expect(response.status).toBe(200);
    pages.push(cellsOf(Buffer.from(await response.arrayBuffer())));
    const start = response.headers.get('x-next-start');
    if (start === null) return pages;
    more = { start, encoding: 'base64' };
  }
}

async function filled() {
  const server = await served({ oracle: { enable_feature_binlog: true } });
  const { connection, send } = server;
  const schema = { name: 'c', families: ['f', 'g'], SPLITS: ['m'], CHANGE_BEFORE: true };
  await connection.admin.createTable(schema);
  const table = connection.table('c');
  await table.put('a', { 'f:p': '1', 'f:q': '2', 'g:q': '3' });
  await table.put('b', { 'f:p': '4' });
  await table.put('x', { 'g:q': '5' });
  const { pin } = await send('POST', '/api/pins', { owner: 'report' });
  return { ...server, table, pin };
}

test('pages show the pinned state, whatever happens to the table', async () => {
  const { url, connection, table, pin, send } = await filled();
  await table.put('a', { 'f:p': 'later' });
  expect(await pagesOf(url, { stop: 'b', column: ['f:p'] })).toEqual([['a f:p=later']]);
  await connection.admin.truncateTable('c');
  const first = ['a f:p=1', 'a f:q=2', 'a g:q=3'];
  expect(await pagesOf(url, { pin })).toEqual([[...first, 'b f:p=4'], ['x g:q=5']]);
  expect((await pagesOf(url, { pin, limit: 1 }))[0]).toEqual(first);
  expect(await pagesOf(url, { pin, start: 'z', stop: 'a' })).toEqual([[]]);

  expect(await send('GET', '/api/pins')).toMatchObject({ pins: [{ pin, owner: 'report' }] });
  await send('POST', '/api/pins/release', { pin });
  const refused = await send('POST', '/api/tables/c/cells', { pin });
  expect(refused).toMatchObject({ code: 410, error: 'PIN_NOT_FOUND' });
  expect(await send('POST', '/api/pins/renew', { pin })).toMatchObject({ code: 200, pin });
});

test('a page ends with the row that fills it', async () => {
  const { url, table } = await filled();
  for (const row of ['n', 'o', 'p']) await table.put(row, { 'f:p': row.padEnd(1_100_000) });
  expect(await pagesOf(url, { start: 'm', column: ['f'] })).toEqual([
    ['n f:p=n', 'o f:p=o'],
    ['p f:p=p'],
  ]);
});

test('a projection keeps the rows that lack its columns', async () => {
  const { url } = await filled();
  const cells = async (values: string[]) => (await pagesOf(url, { stop: 'm', values })).flat();
  expect(await cells(['f:q', 'g:q'])).toEqual(['a f:q=2', 'a g:q=3', 'b f:p=']);
  expect(await cells([])).toEqual(['a f:p=', 'b f:p=']);
});

test.each<[string, object, number]>([
  ['/api/pins', { lease: 0 }, 400],
  ['/api/pins', { lease: 700_000 }, 400],
  ['/api/pins', { server_id: 'other' }, 421],
  ['/api/pins/renew', {}, 400],
  ['/api/pins/renew', { pin: '0' }, 410],
  ['/api/pins/renew', { pin: '9999999999999999999' }, 410],
  ['/api/tables/t/cells', { column: ['absent'] }, 400],
  ['/api/tables/t/cells', { values: ['f'] }, 400],
  ['/api/tables/t/cells', { limit: 0 }, 400],
  ['/api/tables/t/cells', { server_id: 'other' }, 421],
  ['/api/tables/absent/cells', {}, 404],
  ['/api/tables/t/changes', {}, 400],
  ['/api/tables/t/changes', { after_tso: '1' }, 409],
])('%s refuses %j', async (path, body, code) => {
  expect(await (await served()).send('POST', path, body)).toMatchObject({ code });
});

test('changes come as frames, and an error as the last one', async () => {
  const { url, connection, table, pin } = await filled();
  const tso = await table.put('b', { 'f:p': '6', 'g:q': '7' });
  await connection.admin.truncateTable('c');
  const response = await post(url, 'changes', { after_tso: pin, column: ['f'] });
  const parts = (bytes: Buffer) => {
    const found = [];
    for (let at = 0; at < bytes.length; at += 4 + bytes.readUInt32BE(at)) {
      found.push(bytes.subarray(at + 4, at + 4 + bytes.readUInt32BE(at)));
    }
    return found;
  };
  const frames = parts(Buffer.from(await response.arrayBuffer())).map((frame) =>
    frame[0] === 1
      ? [String(frame.readBigUInt64BE(1)), ...parts(frame.subarray(9)).map(cellsOf)]
      : JSON.parse(frame.toString('utf8', 1)).error,
  );
  expect(frames).toEqual([[pin, []], [String(tso), [], ['b f:p=4'], ['b f:p=6']], 'FEED_GAP']);
});

test('a stream that its client leaves no longer holds the WAL', async () => {
  const { url, connection, pin } = await filled();
  const holds = () => connection.engine.archive.needs().length;
  const idle = holds();
  const response = await post(url, 'changes', { after_tso: pin });
  expect(holds()).toBeGreaterThan(idle);
  await response.body!.cancel();
  await expect.poll(holds).toBe(idle);
});

test('refuse_ttl fails at a selected cell with a TTL, whatever the projection', async () => {
  const { url, table, send } = await filled();
  await table.put('b', { 'g:q': 'expires' }, { ttl: 1e9 });
  const clean = { stop: 'm', column: ['f'] };
  expect(await pagesOf(url, { ...clean, refuse_ttl: true })).toEqual(await pagesOf(url, clean));
  const refused = await send('POST', '/api/tables/c/cells', { refuse_ttl: true, values: [] });
  expect(refused).toMatchObject({
    error: 'FEED_HAS_TTL',
    message: expect.stringContaining('family g'),
  });
});
