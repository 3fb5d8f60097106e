/** A write since a transaction's moment is a conflict, whatever has become of its region before the transaction looks. */
import { describe, expect, test } from 'vitest';
import { outsideWork } from '../../../../../src/base/calls/index.ts';
import { openEmbedded } from '../../../../../src/embedded/index.ts';
import { simEnv } from '../../../../../src/io/index.ts';

describe.each(['serializable', 'snapshot'] as const)('%s', (isolation) => {
  test.each(['split', 'merge', 'flush'])('no update is lost over a %s', async (change) => {
    const env = simEnv({ seed: 1 });
    const store = await env.drive(
      openEmbedded('/data', { env, blockingSync: false, autoCompact: false }),
    );
    const { admin } = store;
    await env.drive(admin.createTable({ name: 't', families: ['f'], SPLITS: ['m'] }));
    const table = store.table('t');
    await env.drive(table.put('r', { 'f:q': 'first' }));
    const overtake = async (): Promise<void> => {
      await table.put('r', { 'f:q': 'first, second' });
      const [left, right] = await store.regions('t');
      if (change === 'split') await admin.split('t', 'p');
      else if (change === 'merge')
        await admin.mergeRegions('t', left!.encodedName, right!.encodedName);
      else await admin.flush('t');
    };
    let overtaken: Promise<void> | null = null;
    await env.drive(
      store.transact(
        async (tx) => {
          await (overtaken ??= outsideWork(overtake));
          const old = await tx.table('t').get('r');
          tx.table('t').put('r', { 'f:q': `${old?.text('f:q')}, third` });
        },
        { isolation },
      ),
    );
    expect((await env.drive(table.get('r')))?.text('f:q')).toBe('first, second, third');
    await env.drive(store.close());
  });
});
