import { expect, test } from 'vitest';
import { Budget, ByteMap } from '../../../../src/cli/load/byte_map.ts';
import { seeded } from '../../../../src/io/index.ts';

test('a ByteMap equals a Map while its values grow, shrink and exceed a page', () => {
  const random = seeded(1);
  const [map, model] = [new ByteMap(new Budget(Infinity, '', '')), new Map<string, Buffer>()];
  const keys = Array.from({ length: 4000 }, (_, i) => 'k'.repeat(i % 7) + (i || ''));
  for (let step = 0; step < 8000; step++) {
    const key = keys[random.int(keys.length)]!;
    const value = Buffer.alloc(step % 3000 === 1 ? 1_500_000 : random.int(300), `${step}`);
    map.set(Buffer.from(key), value);
    model.set(key, value);
  }
  expect(map.size).toBe(model.size);
  for (const key of keys)
    expect(map.get(Buffer.from(key))?.toString()).toBe(model.get(key)?.toString());
});
