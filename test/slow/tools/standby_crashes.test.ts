/** The next run mends an import that was killed while it changed a standby's schema. */
import { expect, test } from 'vitest';
import { codecs, declareTable, mapOf, open, orderedKey } from '../../../src/index.ts';
import { simEnv } from '../../../src/io/index.ts';
import { crashesOf } from '../../support/store.ts';
import { SMALL } from '../../support/transactions.ts';

const FOLLOW = { create: true, replace: true };
const NIGHTLY = { incremental: 'or-full' } as const;
const FIRST = { name: 't', fields: { user: codecs.text } };
const fields = { ...FIRST.fields, cart: mapOf(codecs.int) };
const indexes = { byUser: { on: ['user'], unique: true } } as const;

test.each([
  ['in place', { name: 't', fields, indexes }, ['ada', 'bo']],
  ['by a refill', { name: 't', fields, indexes, key: orderedKey('text', 'int') }, [['bo', 1]]],
])('%s, also if the source has changed again', async (_, second, rows) => {
  const env = simEnv({ seed: 1 });
  const third = { ...second, fields: { ...fields, note: codecs.text } };
  const follow = async () => {
    await using source = await open('/source', { ...SMALL, env });
    await using copy = await open('/copy', { ...SMALL, env });
    await (await declareTable(source, FIRST)).put('ada', { user: 'ada' });
    await source.backups.export(null, '/out', NIGHTLY);
    await copy.backups.import('/out', FOLLOW);
    if ('key' in second) {
      await source.admin.disableTable('t');
      await source.admin.dropTable('t');
    }
    await (await declareTable(source, second)).put(rows.at(-1), { user: 'bo', cart: { tea: 1 } });
    await source.backups.export(null, '/out', NIGHTLY);
    return await crashesOf(env, async () => void (await copy.backups.import('/out', FOLLOW)));
  };
  const machines = await env.drive(follow());
  expect(machines.length).toBeGreaterThan(10);
  for (const [i, machine] of machines.entries()) {
    const life = async () => {
      await using source = await open('/source', { ...SMALL, env: machine });
      await using copy = await open('/copy', { ...SMALL, env: machine });
      const last = i % 2 === 0 ? second : third;
      await declareTable(source, last);
      await source.backups.export(null, '/out', NIGHTLY);
      expect((await copy.backups.import('/out', FOLLOW))[0]!.warnings).toBeUndefined();
      const before = await copy.admin.describeTable('t');
      const table = await declareTable(copy, last);
      expect(await copy.admin.describeTable('t')).toEqual(before);
      expect((await table.scan().toArray()).map(({ row }) => row)).toEqual(rows);
      expect(await table.index('byUser').get(['bo'])).toMatchObject({
        values: { cart: { tea: 1 } },
      });
    };
    await machine.drive(life());
  }
});
