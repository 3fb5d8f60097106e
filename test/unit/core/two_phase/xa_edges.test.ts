/** What a transaction manager relies on in its recovery. */
import { expect, test, vi } from 'vitest';
import { CorruptionException } from '../../../../src/io/index.ts';
import { xaExceptionOf } from '../../../../src/core/two_phase/index.ts';
import { onStore } from '../../../support/transactions.ts';

test("a fault of the disk is the resource's, not a wrong argument", () => {
  expect(xaExceptionOf(new CorruptionException('bad block', '/f', 0)).code).toBe('XAER_RMERR');
});

test('recover without a limit is complete beyond one page', () =>
  onStore(1, async ({ xa, transactions }) => {
    const status = await xa.start({ format: 1, gtrid: 'aa', bqual: '' });
    vi.spyOn(transactions, 'list')
      .mockResolvedValueOnce(
        Array.from({ length: 10_000 }, (_, i) => ({ ...status, txnId: BigInt(i + 1) })),
      )
      .mockResolvedValueOnce([status]);
    expect((await xa.recover()).length).toBe(10_001);
  }));
