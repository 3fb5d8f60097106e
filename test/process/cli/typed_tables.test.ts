/** The data commands on a typed table, on every target. */
import { expect, test } from 'vitest';
import { codecs, connect, declareTable, orderedKey, typedTable } from '../../../src/index.ts';
import { HBASE_URL } from '../../support/backends.ts';
import { TARGETS } from '../../support/cli_targets.ts';
import { TIMEOUT } from '../../support/migration.ts';

const key = orderedKey('text', 'int');
const fields = { euros: codecs.long, expires: codecs.date };

test.for(TARGETS)('on $name', TIMEOUT, async ({ start }) => {
  await using target = await start();
  await using cluster = 'store' in target ? null : await connect(HBASE_URL);
  const db = cluster ?? target.store;
  const table = await declareTable(db, { name: target.prefix, key, fields });
  await target.ok("put @ '[web, 1]' d:euros 500 d:expires 2030-12-31");
  await target.ok(`incr @ '["web",2]' d:euros 7`);
  await table.put(['web, two', 1], { euros: -1n });
  expect(await table.get(['web', 1])).toEqual({ euros: 500n, expires: new Date('2030-12-31') });
  expect((await target.ok('scan @ --format table')).split('\n')).toEqual([
    'ROW              d:euros  d:expires',
    '[web, 1]         500      2030-12-31T00:00:00.000Z',
    '[web, 2]         7',
    '["web, two", 1]  -1',
    '3 row(s)',
    '',
  ]);
  expect((await target.run('scan @', true)).stdout).toMatch(/\[web, 2\] .* value=7\n/);
  expect(await target.run('get @ [web,2] --format csv')).toEqual({
    status: 0,
    stdout:
      'row,d:euros\n4web\\x00+\\x80\\x00\\x00\\x02,\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x07\n',
    stderr: expect.stringMatching(/^hint: .*--typed.*\n$/),
  });
  for (const [range, count] of Object.entries({
    '--prefix web': 2,
    '--prefix [web,1]': 1,
    '--prefix 4web\\x00': 2,
    '--prefix 4we': 0,
    '--prefix \\x34we': 3,
    '--start [web] --reversed': 2,
    '--start [web] --start-exclusive': 1,
    '--stop [web,2]': 1,
  })) {
    expect((await target.run(`count @ ${range}`)).stdout, range).toBe(`${count} row(s)\n`);
  }
  for (const command of [
    'get @ [web]',
    'put @ web d:euros 1',
    'put @ [web,1] d:euros 1.5',
    'put @ [web,1] d:euros \\x01',
    'incr @ web d:euros',
    'append @ [web,1] d:euros 0',
  ]) {
    expect((await target.run(command)).status, command).toBe(2);
  }
  const copy = await declareTable(db, { name: `${target.prefix}_copy`, key, fields });
  await target.cli.writeFile('/a.csv', (await target.run('scan @ --format csv')).stdout);
  await target.ok('load @_copy /a.csv');
  expect(await copy.scan().toArray()).toEqual(await table.scan().toArray());
  await target.ok('delete @ [web,1]');
  expect(await table.count()).toBe(2);
});

test.for(TARGETS)(
  'commands follow the types of saveTypes, on $name',
  TIMEOUT,
  async ({ start }) => {
    await using target = await start();
    await using cluster = 'store' in target ? null : await connect(HBASE_URL);
    const [db, name] = [cluster ?? target.store, target.prefix];
    await db.admin.createTable({ name, families: ['f'] });
    const columns = { 'f:at': codecs.date, 'f:n': codecs.int };
    const table = typedTable(db.table(name), columns, { key });
    await table.saveTypes(db.admin);
    const saved = JSON.parse((await db.admin.describeTable(name)).attributes['CELLAR_TYPES']);
    expect([saved.version, codecs.date.columnType]).toEqual([1, 'long']);
    expect(await target.ok('types @')).toBe('f:at=long\nf:n=int\n');
    await table.put(['web', 1], { 'f:at': new Date(0) });
    expect(await target.ok('scan @ --prefix web --format table')).toMatch(/\[web, 1\] +1970-/);

    await target.ok('put @ [web,5] n 1234');
    expect(await table.get(['web', 5])).toEqual({ 'f:n': 1234 });
    expect((await target.run('put @ [web,2] f:n ABCD')).status).toBe(2);
    await target.ok('put @ [web,2] f:n \\x41BCD');
    await target.ok('put @ [web,3] f:n 1234');
    expect(await table.get(['web', 2])).toEqual({ 'f:n': 0x41424344 });
    expect(await table.get(['web', 3])).toEqual({ 'f:n': 1234 });
    await table.raw.put('meta', { 'f:other': 'v' });
    expect((await target.run('count @ --prefix \\x6De')).stdout).toBe('1 row(s)\n');

    // Release 0.3.0 saves another codec like this.
    const CELLAR_TYPES = JSON.stringify({ ...saved, columns: { 'f:n': 'text' } });
    await db.admin.alterTable({ name, METADATA: { CELLAR_TYPES } });
    await target.ok('put @ [web,4] f:n hello');

    await typedTable(table.raw, columns).saveTypes(db.admin);
    await table.saveTypes(db.admin);
    await target.ok('put @ plain f:n 7');
  },
);
