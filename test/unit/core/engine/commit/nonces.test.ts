/** A nonce is good for one commit, whatever becomes of the first answer. */
import { expect, test, vi } from 'vitest';
import { NonceTable } from '../../../../../src/core/engine/commit/nonce_table.ts';
import { NONCE_KEPT_MS, Nonces } from '../../../../../src/core/engine/commit/nonces.ts';
import { nonceBytes } from '../../../../../src/base/mutation/index.ts';
import type { Edit, NoncesRecord } from '../../../../../src/storage/manifest/index.ts';
import { openEngine } from '../../../../../src/core/engine/index.ts';

const clock = { nowMs: () => 1_800_000_000_000, monotonicMs: () => 0 };
const nonce = Uint8Array.from({ length: 16 }, (_, i) => i);

/** The manifest's records behind these edits. */
function applied(kept: readonly NoncesRecord[], edits: readonly Edit<'nonces'>[]): NoncesRecord[] {
  const gone = edits.flatMap((edit) => ('key' in edit ? [edit.key] : []));
  const added = edits.flatMap((edit) => ('record' in edit ? [edit.record] : []));
  return [...kept.filter(({ asOfTso }) => !gone.includes(asOfTso)), ...added];
}

test('a first that committed and whose answer failed is not run again', async () => {
  const nonces = new Nonces(() => clock.nowMs());
  const first = nonces.once(
    nonce,
    async (): Promise<bigint> => {
      nonces.committed(nonce, 42n);
      throw new Error('the answer was lost');
    },
    async (tso) => tso,
  );
  await expect(first).rejects.toThrow('the answer was lost');
  const again = nonces.once(
    nonce,
    () => Promise.reject(new Error('ran twice')),
    async (tso) => tso,
  );
  expect(await again).toBe(42n);
});

test('a first that wrote nothing leaves the nonce free', async () => {
  const nonces = new Nonces(() => clock.nowMs());
  await nonces.once(
    nonce,
    async () => 'nothing',
    async () => 'repeated',
  );
  expect(
    await nonces.once(
      nonce,
      async () => 'ran',
      async () => 'repeated',
    ),
  ).toBe('ran');
});

test('repeats of one that fails take their turns, and each is woken once', async () => {
  const nonces = new Nonces(() => clock.nowMs());
  const looks = vi.spyOn(NonceTable.prototype, 'get');
  const answers = Array.from({ length: 300 }, (_, i) => {
    const first = async (): Promise<string> => {
      await Promise.resolve();
      if (i < 200) throw new Error('refused');
      nonces.committed(nonce, BigInt(i));
      return 'ran';
    };
    return nonces.once(nonce, first, async (tso) => `as ${tso}`).catch(() => 'failed');
  });
  const wanted = answers.map((_, i) => (i < 200 ? 'failed' : i === 200 ? 'ran' : 'as 200'));
  expect(await Promise.all(answers)).toEqual(wanted);
  expect(looks.mock.calls.length).toBeLessThanOrEqual(2 * answers.length);
  looks.mockRestore();
});

test('every kind of write honours it', async () => {
  await using connection = await openEngine();
  await connection.admin.createTable({ name: 't', families: ['f'] });
  const table = connection.table('t');
  const writes = [
    (options: object) => table.put('r', { 'f:a': '1' }, options),
    (options: object) => table.delete('r', { columns: ['f:a'], ...options }),
    (options: object) => table.mutateRows([{ put: 'r', values: { 'f:b': '1' }, options }]),
    async (options: object) => (await table.increment('r', { 'f:n': 1 }, options)).tso,
    async (options: object) => (await table.append('r', { 'f:s': 'x' }, options)).tso,
    async (options: object) =>
      (await table.mutateRow('r', [{ increment: 'r', amounts: { 'f:n': 1 }, options }])).tso,
    async (options: object) =>
      (
        await table.checkAndMutate(
          'r',
          { column: 'f:none', value: null },
          { put: 'r', values: { 'f:c': '1' }, options },
        )
      ).tso,
  ];
  for (const [index, write] of writes.entries()) {
    const options = { nonce: { group: 7n, nonce: BigInt(index) } };
    const [first, second] = await Promise.all([write(options), write(options)]);
    expect(second).toBe(first);
    expect(await write(options)).toBe(first);
  }
  expect((await table.get('r'))?.int64('f:n')).toBe(2n);
  expect((await table.get('r'))?.text('f:s')).toBe('x');
});

test('only nonces of commits that are on the disk are noted for the next open', async () => {
  const nonces = new Nonces(() => clock.nowMs());
  const other = Uint8Array.from({ length: 16 }, (_, i) => 2 * i);
  const atMs = BigInt(clock.nowMs()) << 18n;
  for (const [bytes, tso] of [[nonce, atMs + 5n] as const, [other, atMs + 6n] as const]) {
    const first = async (): Promise<bigint> => {
      nonces.committed(bytes, tso);
      return tso;
    };
    await nonces.once(bytes, first, async () => 0n);
  }
  // Power takes what is above: its repeat must be written, not answered.
  const next = new Nonces(() => clock.nowMs());
  next.restore(applied([], nonces.checkpoint([], atMs + 5n)));
  const run = (bytes: Uint8Array): Promise<string> =>
    next.once(
      bytes,
      async () => 'ran',
      async (tso) => `repeated ${tso}`,
    );
  expect(await run(nonce)).toBe(`repeated ${atMs + 5n}`);
  expect(await run(other)).toBe('ran');
});

test('checkpoints write each nonce once, and give it up after its time', async () => {
  let nowMs = clock.nowMs();
  const moving = { ...clock, nowMs: () => nowMs };
  const nonces = new Nonces(() => moving.nowMs());
  const nonceOf = (i: number): Uint8Array => nonceBytes({ group: 1n, nonce: BigInt(i) });
  const bytesOf = (records: readonly NoncesRecord[]): number =>
    records.reduce((sum, { body }) => sum + body.length, 0);
  const tsos: bigint[] = [];
  let kept: NoncesRecord[] = [];
  for (let round = 0; round < 10; round++) {
    nowMs += NONCE_KEPT_MS / 4;
    for (let i = 0; i < 3000; i++) {
      tsos.push((BigInt(nowMs) << 18n) + BigInt(i));
      nonces.committed(nonceOf(tsos.length - 1), tsos.at(-1)!);
    }
    const edits = nonces.checkpoint(kept, tsos.at(-1)!);
    expect(bytesOf(applied([], edits))).toBe(3000 * 24);
    kept = applied(kept, edits);
    expect(bytesOf(kept)).toBeLessThanOrEqual(6 * 3000 * 24);
    expect(nonces.checkpoint(kept, tsos.at(-1)!)).toEqual([]);
  }
  const next = new Nonces(() => moving.nowMs());
  // As an earlier version left them: the same nonces more than once.
  next.restore([...kept, ...kept]);
  expect(next.size).toBe(5 * 3000);
  for (let i = 5 * 3000; i < tsos.length; i += 7) {
    const answer = next.once(
      nonceOf(i),
      async () => 0n,
      async (tso) => tso,
    );
    expect(await answer).toBe(tsos[i]);
  }
  nowMs += NONCE_KEPT_MS + 1;
  expect(applied(kept, nonces.checkpoint(kept, tsos.at(-1)!))).toEqual([]);
  expect(nonces.size).toBe(0);
});
