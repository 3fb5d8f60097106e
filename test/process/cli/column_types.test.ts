/** Column types follow their table, on every target. Apache HBase takes part with CELLAR_HBASE. */
import { expect, test } from 'vitest';
import { pullTables, pushStore } from '../../../src/tools/migration/index.ts';
import { readColumnTypes, saveColumnTypes } from '../../../src/base/model/index.ts';
import type { PortableConnection } from '../../../src/base/model/index.ts';
import { TARGETS, onFolder } from '../../support/cli_targets.ts';
import { TIMEOUT, sides } from '../../support/migration.ts';

const TYPES = 'f:n=int\ng:\\xC3\\xA9=double\n';

test.for(TARGETS)('on $name', TIMEOUT, async ({ start }) => {
  await using target = await start();
  await target.cli.writeFile('/a.csv', 'id,f:n,g:é\nr,6,2.5\n');
  await target.ok('load @ /a.csv --create --types f:n=int,g:é=double');
  expect(await target.ok('types @')).toBe(TYPES);
  expect((await target.run('scan @ --format value', true)).stdout).toBe('6\n2.5\n');
  await target.ok('export @ /out');
  await target.ok('import /out --table @_copy --create --rename-family g=h');
  expect(await target.ok('types @_copy')).toBe(TYPES.replace('g:', 'h:'));
  await target.ok('snapshot create @_s @');
  await target.ok('snapshot clone @_s @_clone');
  await target.ok('truncate @_clone');
  expect(await target.ok('types @_clone')).toBe(TYPES);
  await target.ok('alter @ --delete g');
  await target.ok('alter @ g');
  expect(await target.ok('types @')).toBe('f:n=int\n');
  expect(await target.ok('types @ f:n=')).toBe('');
  expect(await target.ok('describe @')).not.toContain('CELLAR_TYPES');
});

test('a backup restores the types', async () => {
  await using target = await onFolder();
  for (const command of ['create @ f', 'types @ f:n=int', 'backup create /b', 'types @ --clear']) {
    await target.ok(command);
  }
  await target.ok('restore /b --tables @ --rename @=@_back');
  expect(await target.ok('types @_back')).toBe('f:n=int\n');
});

test(
  'push and pull copy the types, and drop those of the table that they replace',
  TIMEOUT,
  async () => {
    await using s = await sides();
    const { name } = s;
    const tables = [name];
    const typesOn = async ({ admin }: PortableConnection) => [
      ...readColumnTypes(await admin.describeTable(name)),
    ];
    await s.store.admin.createTable({ name, families: ['f'] });
    await s.store.table(name).put('r', { 'f:n': 6n });
    await saveColumnTypes(s.store.admin, name, new Map([['f:n', 'long']]));
    await pushStore(s.store, s.url, { tables });
    expect(await typesOn(s.cluster)).toEqual([['f:n', 'long']]);
    await using other = await sides();
    await pullTables(other.store, s.url, { tables });
    expect(await typesOn(other.store)).toEqual([['f:n', 'long']]);
    await saveColumnTypes(s.cluster.admin, name, new Map([['f:n', null]]));
    await pullTables(other.store, s.url, { tables, replace: true });
    expect(await typesOn(other.store)).toEqual([]);
  },
);
