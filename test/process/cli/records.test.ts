/** The commands speak of a declared table's keys, fields and values. */
import { describe, expect, test } from 'vitest';
import { openEmbedded } from '../../../src/embedded/index.ts';
import {
  codecs,
  connect,
  declareTable,
  mapOf,
  orderedKey,
  required,
  withDefault,
} from '../../../src/index.ts';
import type { Connection } from '../../../src/base/model/index.ts';
import { startServer } from '../../../src/server/index.ts';
import { masked } from '../../support/cli.ts';
import { OWN_PORTS, onFolder, onServer, type Reached } from '../../support/cli_targets.ts';
import { TIMEOUT } from '../../support/migration.ts';

const ordersIn = (db: Connection, name: string) =>
  declareTable(db, {
    name,
    key: orderedKey('text', 'int'),
    fields: {
      cents: required(codecs.int),
      state: withDefault(codecs.text, 'new'),
      extra: codecs.msgpack(),
      hits: codecs.long,
      tags: mapOf(codecs.int),
    },
    indexes: { byCents: { on: ['cents'], unique: true } },
  });

/** Runs `work` on the target's store, which a folder's commands must find closed. */
async function inStore<T>(target: Reached, work: (db: Connection) => Promise<T>): Promise<T> {
  if ('store' in target) return work(target.store as Connection);
  await using db = await openEmbedded('store', { env: target.cli.env, logSegmentBytes: 65_536 });
  return await work(db);
}

describe.for([
  { name: 'a folder', start: onFolder },
  { name: 'a served folder', start: () => onServer(OWN_PORTS) },
  { name: 'hbase+rpc', start: () => onServer(OWN_PORTS, ({ rpc }) => `hbase+rpc://${rpc}`) },
])('on $name', TIMEOUT, ({ start }) => {
  const withOrders = async (): Promise<Reached> => {
    const target = await start();
    await inStore(target, async (db) => {
      const orders = await ordersIn(db, target.prefix);
      await orders.put(['acme', 1], { cents: 5 });
      await orders.put(['bolt', 1], { cents: 6 });
    });
    return target;
  };
  const recordOf = (target: Reached, key: [string, number]): Promise<unknown> =>
    inStore(target, async (db) => (await ordersIn(db, target.prefix)).get(key));

  test("a field's name stands for its column, with its codec, index and requirement", async () => {
    await using target = await withOrders();
    await target.ok(`put @ [acme,1] cents 99 state paid extra '{"a":[1]}' tags:x 3`);
    expect(await target.ok('incr @ [acme,1] hits 2')).toBe('2\n');
    const record = { cents: 99, state: 'paid', extra: { a: [1] }, hits: 2n, tags: { x: 3 } };
    expect(await recordOf(target, ['acme', 1])).toEqual(record);
    expect(await target.ok('count @ --index byCents --prefix [99]')).toBe('1 row(s)\n');
    expect(await target.ok('count @ --index byCents --prefix [5]')).toBe('0 row(s)\n');
    for (const read of ['get @ [acme,1]', 'scan @ --columns'])
      for (const form of ['', '--typed --format csv', '--format table'])
        expect(await target.ok(`${read} cents ${form}`)).toBe(
          await target.ok(`${read} d:cents ${form}`),
        );
    expect(await target.ok('explain @ [acme,1] cents')).toContain('1 row(s), 1 cell(s)');

    for (const [command, reason] of Object.entries({
      'put @ [acme,1] cents 6': 'byCents',
      'put @ [acme,1] cents 1.5': 'not a number',
      'put @ [acme,1] extra {': 'column extra',
      'append @ [acme,1] cents 0': 'its type is int',
      'put @ [acme,2] state new': 'required',
      'delete @ [acme,1] cents': 'required',
    })) {
      expect((await target.run(command)).stderr, command).toContain(reason);
    }
    await target.ok('delete @ [acme,1] state tags');
    await target.ok('delete @ [acme,1] hits --one-version');
    expect(await recordOf(target, ['acme', 1])).toEqual({
      cents: 99,
      state: 'new',
      extra: { a: [1] },
      tags: {},
    });
  });

  test('a family goes before a field of its name', async () => {
    await using target = await withOrders();
    await target.ok('put @ [acme,1] state paid');
    await target.ok('alter @ state');
    await target.ok('put @ [acme,1] state other');
    expect(await target.ok('get @ [acme,1] state --format value')).toBe('other\n');
    await target.ok('delete @ [acme,1] state');
    expect(await recordOf(target, ['acme', 1])).toMatchObject({ state: 'paid' });
  });

  test('a put of a field by its name keeps the deadline of its record', async () => {
    await using target = await start();
    const fields = { user: required(codecs.text), hits: codecs.int };
    const sessionsIn = (db: Connection) =>
      declareTable(db, { name: 's', expiry: 'record', fields });
    const deadline = await inStore(target, async (db) => {
      const sessions = await sessionsIn(db);
      await sessions.put('s1', { user: 'ada' }, { ttl: 3_600_000 });
      return sessions.deadline('s1');
    });
    await target.ok('put s s1 hits 2');
    await inStore(target, async (db) => {
      const sessions = await sessionsIn(db);
      expect(await sessions.get('s1')).toEqual({ user: 'ada', hits: 2 });
      expect(await sessions.deadline('s1')).toBe(deadline);
    });
    const { tso } = JSON.parse(await target.ok('put s s1 hits 2 --json'));
    await target.ok('put s s1 hits 3 --ttl 2d');
    const later = await inStore(target, async (db) => (await sessionsIn(db)).deadline('s1'));
    expect(Math.round((later! - deadline!) / 3_600_000)).toBe(47);
    expect(masked((await target.run(`diff s --from ${tso} --typed`)).stdout)).toContain(
      ' s s1 :expiry timestamp=NOW, value=TIME',
    );
  });

  test("no error offers an index's family", async () => {
    await using target = await withOrders();
    for (const command of [
      'put @ [acme,1] cent 1',
      'get @ [acme,1] cent',
      'get @ [acme,1] cent --as-of now',
      'scan @ --columns cent',
      'delete @ [acme,1] cent',
      'types @ cent:x=int',
    ]) {
      expect((await target.run(command)).stderr, command).toMatch(/; it ha[sd] d, tags\n$/);
    }
  });

  test('split and the shell read a key of parts, unless a row has those bytes', async () => {
    await using target = await withOrders();
    const shell = (line: string): Promise<string> => target.ok(`shell -e "${line}"`);
    expect((await target.run('split @ [acme,x]')).status).toBe(2);
    await target.ok('split @ [bolt]');
    const starts = async (): Promise<string[]> =>
      (await inStore(target, (db) => db.regions(target.prefix))).map(({ startKey }) =>
        Buffer.from(startKey).toString(),
      );
    expect(await starts()).toEqual(['', '4bolt']);

    expect(await shell("get '@', '[acme, 1]'")).toContain('1 row(s)');
    expect(await shell("count '@', {STARTROW => '[bolt]', COLUMNS => 'd'}")).toContain('1 row(s)');
    expect(await shell("scan '@', {ROWPREFIXFILTER => '[acme]'}")).toContain('1 row(s)');
    await shell("put '@', '[acme, 1]', 'd:state', 'paid'");
    expect(await recordOf(target, ['acme', 1])).toMatchObject({ state: 'paid' });
    await shell("deleteall '@', {ROWPREFIXFILTER => '[bolt]'}");
    expect(await recordOf(target, ['bolt', 1])).toBeNull();

    await inStore(target, (db) => db.table(target.prefix).put('[acme, 1]', { 'd:raw': 'bytes' }));
    expect(await shell("get '@', '[acme, 1]'")).toContain('value=bytes');
    await shell("deleteall '@', '[acme, 1]'");
    expect(await recordOf(target, ['acme', 1])).toMatchObject({ cents: 5 });
    const misfit = await target.run(`shell -e "put '@', '[notes]', 'd:raw', 'v'"`);
    expect(misfit).toMatchObject({ status: 0, stderr: expect.stringContaining('read as bytes') });
  });

  test('describe, diff and changes show records on a terminal and with --typed', async () => {
    await using target = await withOrders();
    const described = await target.ok('describe @ --typed');
    expect(described.slice(described.indexOf('KEY '))).toBe(`KEY [text, int]
FIELDS
  cents: int, required (d:cents)
  extra: msgpack (d:extra)
  hits: long (d:hits)
  state: text, default new (d:state)
  tags: map of int (tags)
INDEXES
  byCents on cents, unique: ready
`);
    expect(described).not.toMatch(/_x[\da-f]{8}|CELLAR_TYPES/);
    expect((await target.run('describe @', true)).stdout).toBe(described);
    expect(await target.ok('describe @')).toMatch(/^(?!.*FIELDS).*CELLAR_TYPES/s);
    expect(JSON.parse(await target.ok('describe @ --json'))).not.toHaveProperty('fields');
    expect(JSON.parse(await target.ok('describe @ --json --typed')).key).toEqual(['text', 'int']);

    const { tso } = JSON.parse(await target.ok('put @ [acme,1] cents 7 --json'));
    await target.ok('put @ [acme,1] cents 99 tags:x 3');
    const diffOf = async (flags: string, isTerminal = false): Promise<string> =>
      masked((await target.run(`diff @ --from ${tso} ${flags}`, isTerminal)).stdout);
    const typed = await diffOf('--typed');
    expect(typed).toMatch(/^[+~] @ \[acme, 1\] cents timestamp=NOW, value=99\b/m);
    expect(typed).toMatch(/ cents .*value=7\n/);
    expect(typed).toContain('+ @ [acme, 1] tags:x timestamp=NOW, value=3\n');
    expect(typed).not.toMatch(/_x[\da-f]{8}/);
    expect((await diffOf('', true)).replaceAll('TIME', 'NOW')).toBe(typed);
    expect(await diffOf('')).toContain(' d:cents timestamp=NOW, value=\\x00\\x00\\x00c');
    expect(await diffOf('--json --typed')).toMatch(/"after":{"row":"\[acme, 1\]",.*"value":99}/);

    const changes = `changes --table @ --from ${tso}`;
    const shown = /"row":"\[acme, 1\]".*"qualifier":"cents".*"value":99/;
    expect((await target.run(changes, true)).stdout).toMatch(shown);
    expect(await target.ok(changes)).not.toMatch(shown);
    expect((await target.run(`${changes} --encoding utf8`, true)).stdout).not.toMatch(shown);
    expect((await target.run(`${changes} --format doris`, true)).status).toBe(0);
  });

  test("pull reads its bounds in the types of the cluster's tables", async () => {
    await using target = await start();
    await using cluster = await startServer();
    const url = `hbase+rpc://${cluster.addresses.rpc}`;
    await using source = await connect(url);
    const orders = await ordersIn(cluster.connection, 'orders');
    for (const [i, tenant] of ['acme', 'acme2', 'bolt'].entries())
      await orders.put([tenant, 1], { cents: i });
    await source.admin.createTable({ name: 'plain', families: ['f'] });
    for (const row of ['[acme]1', 'acme']) await source.table('plain').put(row, { 'f:q': 'v' });
    const pulled = async (table: string, range: string): Promise<string[]> => {
      await target.ok(`pull ${url} --tables ${table} ${range} --replace`);
      const lines = (await target.ok(`scan ${table} --format table`)).split('\n').slice(1, -2);
      return lines.map((line) => line.split('  ')[0]!);
    };
    expect(await pulled('orders', '--prefix [acme]')).toEqual(['[acme, 1]']);
    expect(await pulled('orders', '--prefix bolt')).toEqual(['[bolt, 1]']);
    expect(await pulled('orders', '--start [acme2] --stop [bolt]')).toEqual(['[acme2, 1]']);
    expect(await pulled('plain', '--prefix [acme]')).toEqual(['[acme]1']);
    for (const range of ['--tables orders --prefix [acme,x]', '--prefix [bolt]'])
      expect((await target.run(`pull ${url} ${range} --replace`)).status, range).toBe(2);
  });
});

test('diff of two stores shows each side in its own types', async () => {
  await using target = await onFolder();
  for (const [folder, n, value] of [
    ['one', codecs.int, 5],
    ['two', codecs.double, 0.5],
  ] as const) {
    await using db = await openEmbedded(folder, { env: target.cli.env });
    await (await declareTable(db, { name: 't', fields: { n } })).put('r', { n: value }, { ts: 1 });
  }
  const { stdout } = await target.run('diff one two --typed');
  expect(stdout).toContain('~ t r n timestamp=1, value=0.5 was timestamp=1, value=5\n');
});
