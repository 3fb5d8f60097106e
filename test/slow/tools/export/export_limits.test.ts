/** Exports that take long, or cannot give what is asked for. */
import { expect, test } from 'vitest';
import { onStore } from '../../../support/transactions.ts';

test.each(['now', 'before'])('an export holds its moment for longer than an hour: %s', (when) =>
  onStore(1, async (store, env) => {
    const t = store.table('t');
    await t.put('a', { 'f:q': 'x'.repeat(8_500) });
    const before = await t.put('z', { 'f:q': '' });
    await t.put('z', { 'f:q': 'later' });
    await store.admin.flush('t');
    const asOf = when === 'now' ? when : before;
    const exporting = store.backups.export(['t'], '/out', {
      asOf,
      parallel: 1,
      bytesPerSecondMax: 1,
    });
    for (let i = 0; i < 4; i++) {
      await env.timers.sleep(2_000_000);
      await t.delete('z');
      await store.admin.flush('t');
    }
    expect((await exporting).tables[0]!.rows).toBe(2);
  }),
);

test('a prefix does not silently win over borders', () =>
  onStore(1, async (store) => {
    await expect(store.backups.export(['t'], '/out', { prefix: 'a', start: 'a2' })).rejects.toThrow(
      'exclude each other',
    );
  }));

test('a raw export of NEW_VERSION_BEHAVIOR is refused', () =>
  onStore(1, async (store) => {
    await store.admin.createTable({
      name: 'v',
      families: [{ name: 'f', NEW_VERSION_BEHAVIOR: true }],
    });
    await store.table('v').delete('r');
    const exporting = store.backups.export(null, '/out', { raw: true });
    await expect(exporting).rejects.toThrow('cannot export table v raw');
  }));
