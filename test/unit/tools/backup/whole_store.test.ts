import { expect, test } from 'vitest';
import { restoreBackup } from '../../../../src/tools/backup/index.ts';
import { Site, TO } from '../../../support/scheduled.ts';

test('a whole restore has empty namespaces and kept settings, and names the rest', async () => {
  const site = await Site.start();
  const { machine, db } = site;
  const before = await site.put('a');
  await db.admin.createNamespace('empty', { owner: 'sales' });
  await db.setKnob('binlog_ttl_seconds', 1234, { keep: true });
  await db.admin.snapshot('year-end', 't');
  await site.pass();
  const restore = async (dir: string, options = {}) => {
    const { leftOut } = await restoreBackup(machine.env, TO, dir, options);
    await using store = await machine.open(dir);
    return {
      leftOut,
      namespace: store.engine.manifest.get('namespace', 'empty')?.configuration,
      hasSetting: store.knobs().some(({ value }) => value === 1234),
    };
  };
  const namespace = { owner: 'sales' };
  const leftOut = ['snapshot year-end'];
  expect(await restore('/whole')).toEqual({ leftOut, namespace, hasSetting: true });
  expect((await restore('/earlier', { asOf: before })).namespace).toBeUndefined();
  expect(await restore('/some', { tables: ['t'] })).toEqual({ leftOut: [], hasSetting: false });
  expect(await restore('/some', { overwrite: true })).toEqual({
    leftOut: [...leftOut, 'setting binlog_ttl_seconds'],
    namespace,
    hasSetting: false,
  });
});
