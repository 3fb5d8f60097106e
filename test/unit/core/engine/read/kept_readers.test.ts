/** Kept readers: never one that is busy, stale or closed; each closed once; few of them. */
import { expect, test } from 'vitest';
import { ReaderPool } from '../../../../../src/core/engine/read/reader_pool.ts';
import type { PooledReader } from '../../../../../src/core/engine/read/reader_pool.ts';
import { seeded } from '../../../../../src/io/index.ts';

interface Key {
  readonly version: number;
}
interface Reader {
  readonly key: Key;
  readonly version: number;
  close(): void;
}

test('under reads that wait, and layouts that change', () => {
  const random = seeded(1);
  const keys = Array.from({ length: 5 }, () => ({ version: 0 }));
  const open = new Set<Reader>();
  const kept = new ReaderPool((key: Key) => {
    const reader: Reader = {
      key,
      version: key.version,
      close: () => expect(open.delete(reader)).toBe(true),
    };
    open.add(reader);
    return reader;
  });
  for (let round = 0; round < 30; round++) {
    const busy: PooledReader<Reader>[] = [];
    for (let i = random.int(200); i > 0; i--) {
      const at = random.int(keys.length);
      if (random.int(50) === 0) {
        kept.forget(keys[at]!);
        keys[at] = { version: keys[at]!.version + 1 };
      }
      const key = keys[at]!;
      const one = kept.of(key);
      expect([one.isBusy, one.reader.key === key, one.reader.version]).toEqual([
        false,
        true,
        key.version,
      ]);
      one.isBusy = true;
      busy.push(one);
    }
    for (const one of busy) {
      expect(open.has(one.reader)).toBe(true);
      one.isBusy = false;
      kept.done(one);
    }
    expect(open.size).toBeLessThanOrEqual(keys.length + 64);
  }
  for (const key of keys) kept.forget(key);
  expect(open.size).toBe(0);
});
