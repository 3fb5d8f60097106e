/** The budget of the two-phase transactions that stay in memory until they are decided. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { RESIDENT_BYTES_MIN } from '../../../../src/core/two_phase/incoming_load.ts';
import { Registry } from '../../../../src/core/two_phase/registry.ts';
import { codeOf, contentOf, onStore } from '../../../support/transactions.ts';

/** Counts as if other transactions held all of the budget but `freeBytes`. */
function leaveFree(freeBytes: number): void {
  const count = Object.getOwnPropertyDescriptor(Registry.prototype, 'residentBytes')!
    .value as Registry['residentBytes'];
  const spy = vi.spyOn(Registry.prototype, 'residentBytes');
  spy.mockImplementation(function (this: Registry, spillBytes) {
    return RESIDENT_BYTES_MIN - freeBytes + count.call(this, spillBytes);
  });
  onTestFinished(() => spy.mockRestore());
}

test('small and snapshot transactions share it, and staged ones do not count', async () => {
  leaveFree(10_000);
  const options = { transactions: { txn_spill_bytes: 5000 } };
  await onStore(
    1,
    async (connection) => {
      const verbs = connection.transactions;
      const load = (label: string, bytes: number): Promise<string> => {
        const put = { put: label, values: { 'f:q': 'x'.repeat(bytes) } };
        return codeOf(verbs.load({ label }, 0, [put], { table: 't' }));
      };
      for (const label of ['small', 'staged', 'late']) await verbs.begin({ label });
      await verbs.begin({ label: 'snapshot', isolation: 'snapshot' });
      expect(await load('staged', 20_000)).toBe('OK');
      expect(await load('snapshot', 20_000)).toBe('STAGING_FULL');
      expect(await load('snapshot', 6000)).toBe('OK');
      expect(await load('small', 3000)).toBe('OK');
      expect(await load('late', 3000)).toBe('STAGING_FULL');
      await verbs.rollback({ label: 'small' });
      expect(await load('late', 3000)).toBe('OK');
      await verbs.commit({ label: 'late' }, { onePhase: true });
      expect(await contentOf(connection)).toEqual([`late f:q=${'x'.repeat(3000)}`]);
    },
    options,
  );
});
