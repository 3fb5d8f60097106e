/** The REST resources beyond the recorded requests, and where they differ from HBase on purpose. */
import { gunzipSync, gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { Fields } from '../../../../../src/protocol/hbase/index.ts';
import { BINARY, JSON_TYPE, PROTOBUF, base64, cellSet, cellsOf, startRest } from './support.ts';

const XML = { accept: 'text/xml', 'content-type': 'text/xml' };

test('keys of any bytes, percent-encoded or in base64', async () => {
  await using rest = await startRest();
  await rest.send('PUT /t/%FF%2F%2C/f:%00', 'v', { 'content-type': BINARY, 'x-timestamp': '5' });
  await rest.send('PUT /t/a+b/f:q/7', 'w', { 'content-type': BINARY });
  const want = ['\xff/,/f:\0=v@5'];
  expect(cellsOf(await rest.send('GET /t/%FF%2F%2C'))).toEqual(want);
  expect(cellsOf(await rest.send('GET /t/_y8s/ZjoA?e=b64'))).toEqual(want);
  expect(cellsOf(await rest.send('GET /t/multiget?row=_y8s&e=b64'))).toEqual(want);
  expect(cellsOf(await rest.send('GET /t/%FF*'))).toEqual(want);
  expect(cellsOf(await rest.send('GET /t/*/f'))).toEqual(['a b/f:q=w@7', ...want]);
});

test('a client without a preference gets a value raw, and a row as XML', async () => {
  await using rest = await startRest();
  await rest.table.put('r', { 'f:q': 'v' });
  expect((await rest.send('GET /t/r/f:q', undefined, { accept: '*/*' })).text).toBe('v');
  expect((await rest.send('GET /t/r', undefined, {})).headers['content-type']).toBe('text/xml');
});

test('a put of many rows writes all, or none if the last is malformed', async () => {
  await using rest = await startRest();
  const Cell = [{ column: base64('f:q'), $: '' }];
  const Row = Array.from({ length: 2001 }, (_, i) => ({ key: base64(`r${i}`), Cell }));
  expect((await rest.send('PUT /t/r', { Row: [...Row, { Cell: [] }] })).status).toBe(400);
  expect(await rest.table.count()).toBe(0);
  await rest.send('PUT /t/r', { Row });
  const { location } = (await rest.send('PUT /t/scanner', {})).headers;
  for (const path of ['/t/*', new URL(location!).pathname]) {
    expect(new Set(cellsOf(await rest.send(`GET ${path}`))).size).toBe(2001);
  }
});

test('a prefix bounds a scan in both directions; equal bounds name one row', async () => {
  await using rest = await startRest();
  for (const row of ['a', 'b', 'bc', 'c']) await rest.table.put(row, { 'f:q': '' });
  expect(cellsOf(await rest.send('GET /t/b*?endrow=b'))).toEqual(['b/f:q=']);
  expect(cellsOf(await rest.send('GET /t/b*?reversed=true'))).toEqual(['bc/f:q=', 'b/f:q=']);
});

test('a body that is not UTF-8 is refused, and creates nothing', async () => {
  await using rest = await startRest();
  const schema = '<TableSchema name="u"><ColumnSchema name="f" OWNER="Zoë"/></TableSchema>';
  const refused = await rest.send('PUT /u/schema', Buffer.from(schema, 'latin1'), XML);
  expect(refused).toMatchObject({ status: 400, text: expect.stringContaining('is not UTF-8') });
  expect(await rest.admin.tableExists('u')).toBe(false);
  const marked = Buffer.from(`\ufeff${schema}`, 'utf16le');
  expect((await rest.send('PUT /u/schema', marked, XML)).status).toBe(201);
  expect((await rest.send('GET /u/schema')).text).toContain('Zoë');
});

test('timestamps keep all 64 bits in JSON', async () => {
  await using rest = await startRest();
  const ts = '9223372036854775001';
  const body = JSON.stringify(cellSet('r', ['f:q', 'v', ts])).replace(`"${ts}"`, ts);
  await rest.send('PUT /t/r', body, { 'content-type': `${JSON_TYPE}; charset=UTF-8` });
  expect((await rest.table.get('r'))!.cells[0]!.ts).toBe(BigInt(ts));
  expect((await rest.send('GET /t/r')).text).toContain(`"timestamp":${ts},`);
});

test('raw scans, reads as of a TSO, and time ranges by family', async () => {
  await using rest = await startRest();
  await rest.table.put('r', { 'f:q': 'a', 'g:q': 'a' }, { ts: 1 });
  const tso = await rest.table.put('r', { 'f:q': 'b' }, { ts: 2 });
  expect(cellsOf(await rest.send('GET /t/r?familytime=f:0,2'))).toEqual(['r/f:q=a@1', 'r/g:q=a@1']);
  await rest.send('DELETE /t/r/f:q/2');
  expect(cellsOf(await rest.send('GET /t/*?raw=true&maxversions=9&column=f'))).toEqual([
    'r/f:q=DeleteColumn@2',
    'r/f:q=b@2',
    'r/f:q=a@1',
  ]);
  expect((await rest.send('GET /t/r/f')).status).toBe(404);
  for (const form of ['now', '-0s']) {
    expect((await rest.send(`GET /t/r/f?asof=${form}`)).status, 'the row is deleted').toBe(404);
  }
  expect(cellsOf(await rest.send(`GET /t/r/f?asof=${tso}`))).toEqual(['r/f:q=b@2']);
});

test('an increment returns the sum, and a DELETE keeps to its condition', async () => {
  await using rest = await startRest();
  await rest.table.put('r', { 'f:n': 2n, 'f:q': 'v' });
  const sum = await rest.send('POST /t/r?check=increment&rr=true', cellSet('r', ['f:n', '5']));
  expect(cellsOf(sum)).toEqual(['r/f:n=\0\0\0\0\0\0\0\x07']);
  expect((await rest.send('DELETE /t/r?check=delete', cellSet('r', ['f:q', 'x']))).status).toBe(
    304,
  );
  expect((await rest.table.get('r'))!.size).toBe(2);
});

const filtered = (filter: unknown): object => ({ filter: JSON.stringify(filter) });

test.each<[string, number, string, object?]>([
  ['DELETE /t/r,s', 400, 'one row'],
  ['DELETE /t/r%2A', 400, 'one row'],
  ['DELETE /t/r*', 405, 'use GET'],
  ['DELETE /t/r/f:q/5,9', 400, 'one timestamp'],
  ['DELETE /t/r?check=delete', 415, 'CellSet'],
  ['GET /t/r%', 400, 'hex digits'],
  ['GET /t/r/f:q/soon', 400, 'a timestamp must be'],
  ['GET /t/r?v=0', 400, 'versions'],
  ['GET /t/r?asof=yesterday', 400, 'asof must be'],
  ['GET /t/r?asof=2024-02-30T00:00:00Z', 400, 'asof must be'],
  ['GET /t/*?filter=NoFilter()', 400, 'NoFilter'],
  ['GET /t/*?column=h', 404, 'NoSuchColumnFamilyException'],
  ['GET /none/*', 404, 'TableNotFoundException'],
  ['PUT /t/r', 400, 'base64', { Row: [{ Cell: [{ column: 'f:q', $: 'v' }] }] }],
  ['PUT /t/r', 400, 'no member', { Rows: [] }],
  ['PUT /t/r', 400, 'family:qualifier', cellSet('r', ['f', 'v'])],
  ['PUT /t/r', 404, 'NoSuchColumnFamilyException', cellSet('r', ['h:q', 'v'])],
  ['PUT /t/r?check=increment', 400, 'an amount', cellSet('r', ['f:n', '1.5'])],
  ['PUT /t/r?check=swap', 400, 'check must be', cellSet('r', ['f:q', 'w'])],
  ['PUT /t/scanner', 400, 'startrow', { startrow: 'cg==' }],
  ['PUT /t/scanner', 400, 'ifmissing', filtered({ type: 'KeyOnlyFilter', ifmissing: true })],
  ['PUT /t/scanner', 400, 'value must be', filtered({ type: 'PrefixFilter' })],
  ['PUT /t/schema', 400, 'VERSIONS', { ColumnSchema: [{ name: 'f', VERSIONS: 'many' }] }],
])('%s is refused with %i: %s', async (line, status, reason, body) => {
  await using rest = await startRest();
  await rest.table.put('r', { 'f:q': 'v' });
  const reply = await rest.send(line, body);
  expect([reply.status, reply.text]).toEqual([status, expect.stringContaining(reason)]);
  expect((await rest.table.get('r'))!.toObject()).toEqual({ 'f:q': 'v' });
});

test('POST changes the families named; PUT replaces the schema; CONFIGURATION stays', async () => {
  await using rest = await startRest();
  await rest.admin.modifyFamily('t', { name: 'f', CONFIGURATION: { a: 'b' } });
  const families = async () => (await rest.admin.describeTable('t')).families;
  await rest.send('POST /t/schema', { ColumnSchema: [{ name: 'f', TTL: 60, owner: 'me' }] });
  const f = { name: 'f', attributes: { TTL: '60', owner: 'me' }, configuration: { a: 'b' } };
  expect(await families()).toEqual([f, { name: 'g', attributes: {}, configuration: {} }]);
  await rest.send('PUT /t/schema', { ColumnSchema: [{ name: 'f' }] });
  expect(await families()).toEqual([{ ...f, attributes: {} }]);
});

test.each([JSON_TYPE, 'text/xml', PROTOBUF])(
  'schemas and properties round-trip in %s',
  async (type) => {
    await using rest = await startRest();
    const note = `<a href="x">&'\n\u00e9\u{1f600}`;
    await rest.admin.alterTable({ name: 't', METADATA: { note } });
    await rest.admin.createNamespace('a', { [note]: note });
    await rest.admin.createNamespace('b', { old: 'x' });
    const headers = { accept: type, 'content-type': type };
    for (const [from, to] of [
      ['/t/schema', '/b:u/schema'],
      ['/namespaces/a', '/namespaces/b'],
    ]) {
      await rest.send(
        `PUT ${to}`,
        (await rest.send(`GET ${from}`, undefined, headers)).body,
        headers,
      );
    }
    const { attributes, families } = await rest.admin.describeTable('b:u');
    expect([attributes['note'], families[0]!.attributes['VERSIONS']]).toEqual([note, '3']);
    expect(await rest.admin.describeNamespace('b')).toEqual({ [note]: note });
    expect((await rest.send('GET /namespaces/b/tables')).text).toBe('{"table":[{"name":"u"}]}');
  },
);

test('stored names cannot become markup, and no value is served as a page', async () => {
  await using rest = await startRest();
  const METADATA = { xmlns: 'urn:page', 'a><b': 'c', name: 'other', note: '"><b>\x01' };
  await rest.admin.alterTable({ name: 't', METADATA });
  expect((await rest.send('GET /t/schema', undefined, XML)).text).toContain(
    '<TableSchema name="t" IS_META="false" note="&#34;&#62;&#60;b&#62;\ufffd"><ColumnSchema',
  );
  await rest.table.put('r\r\nA: b', { 'f:q': '<html>' });
  const { location } = (await rest.send('PUT /t/scanner', {})).headers;
  const line = `GET ${new URL(location!).pathname}`;
  expect((await rest.send(line, undefined, { accept: 'text/html' })).status).toBe(406);
  expect(
    (await rest.send(line, undefined, { accept: `text/html, ${BINARY}` })).headers,
  ).toMatchObject({
    'content-type': BINARY,
    'x-content-type-options': 'nosniff',
    'x-row': base64('r\r\nA: b'),
  });
});

test.each([
  '<!DOCTYPE CellSet [<!ENTITY v "dg==">]><CellSet><Row><Cell>&v;</Cell></Row></CellSet>',
  '<CellSet><Row><Cell>dg==</Cell></Row>',
  `<CellSet>${'<Row>'.repeat(20_000)}`,
  '<Scanner/>',
])('bad XML %# is refused, and no entity is expanded', async (body) => {
  await using rest = await startRest();
  expect((await rest.send('PUT /t/r/f:q', body, XML)).status).toBe(400);
  expect(await rest.table.count()).toBe(0);
});

test('gzip in both directions, for whole and for streamed responses', async () => {
  await using rest = await startRest();
  for (const size of [10, 300_000]) {
    const value = 'v'.repeat(size);
    const zipped = { 'content-type': BINARY, 'content-encoding': 'gzip' };
    expect((await rest.send('PUT /t/r/f:q', gzipSync(value), zipped)).status).toBe(200);
    const reply = await rest.send('GET /t/*', undefined, {
      accept: JSON_TYPE,
      'accept-encoding': 'gzip',
    });
    const text = gunzipSync(reply.body).toString();
    expect(cellsOf({ ...reply, text })).toEqual([`r/f:q=${value}`]);
    expect((await rest.send('PUT /t/r/f:q', gzipSync(value).subarray(0, -9), zipped)).status).toBe(
      400,
    );
  }
});

test('a protobuf scan splits a wide row, so that no frame overflows its length', async () => {
  await using rest = await startRest();
  const values = Array.from({ length: 9 }, (_, i) => [`f:${i}`, 'v'.repeat(10_000)]);
  await rest.table.put('r', Object.fromEntries(values) as Record<string, string>);
  let { body } = await rest.send('GET /t/*', undefined, { accept: PROTOBUF });
  const columns = [];
  for (; body.length > 0; body = body.subarray(2 + body.readInt16BE())) {
    const rows = new Fields(body.subarray(2, 2 + body.readInt16BE())).messages(1);
    columns.push(...rows.flatMap((row) => row.messages(2).map((cell) => cell.text(2))));
  }
  expect(columns).toEqual(values.map(([column]) => column));
  await rest.table.put('s', { 'f:q': 'v'.repeat(70_000) });
  expect((await rest.send('GET /t/s*', undefined, { accept: PROTOBUF })).status).toBe(406);
});

test('a scanner whose table is disabled is gone; a failed one does not look complete', async () => {
  await using rest = await startRest();
  const open = async (spec: object) =>
    `GET ${new URL((await rest.send('PUT /t/scanner', spec)).headers.location!).pathname}`;
  const [good, bad] = [await open({}), await open({ column: [base64('h')] })];
  expect([(await rest.send(bad)).status, (await rest.send(bad)).status]).toEqual([404, 404]);
  await rest.admin.disableTable('t');
  expect([(await rest.send(good)).status, (await rest.send(good)).status]).toEqual([410, 404]);
});
