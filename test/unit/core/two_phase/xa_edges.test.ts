/** What a transaction manager relies on in its recovery. */
import { expect, test, vi } from 'vitest';
import { LogFailedException, open } from '../../../../src/index.ts';
import { CorruptionException } from '../../../../src/io/index.ts';
import { xaExceptionOf } from '../../../../src/core/two_phase/index.ts';
import { onStore } from '../../../support/transactions.ts';

const XID = { format: 1, gtrid: 'aa', bqual: '' };

test("a fault of the disk is the resource's, not a wrong argument", () => {
  expect(xaExceptionOf(new CorruptionException('bad block', '/f', 0)).code).toBe('XAER_RMERR');
});

test('a store that is closed, or whose WAL has failed, is unavailable', async () => {
  const db = await open();
  await db.close();
  for (const call of [() => db.xa.recover(), () => db.xa.commit(XID)])
    await expect(call()).rejects.toMatchObject({ code: 'XAER_RMFAIL' });
  expect(xaExceptionOf(new LogFailedException('')).code).toBe('XAER_RMFAIL');
});

test('recover without a limit is complete beyond one page', () =>
  onStore(1, async ({ xa, transactions }) => {
    const status = await xa.start(XID);
    vi.spyOn(transactions, 'list')
      .mockResolvedValueOnce(
        Array.from({ length: 10_000 }, (_, i) => ({ ...status, txnId: BigInt(i + 1) })),
      )
      .mockResolvedValueOnce([status]);
    expect((await xa.recover()).length).toBe(10_001);
  }));
