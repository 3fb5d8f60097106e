/** The fuzz targets without the fuzzer: seeded mutations of their seeds, and what it has found. */
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { seeded } from '../../../src/io/index.ts';
import { TARGETS } from './targets.ts';

const MUTATIONS = 100;
const FINDINGS = path.join(import.meta.dirname, 'findings');

describe.each(Object.entries(TARGETS))('%s', (name, target) => {
  afterAll(() => target.close?.());

  test('a mutated input is taken or refused with a typed error', async () => {
    const seeds = await target.seeds();
    expect(seeds.length).toBeGreaterThan(0);
    const random = seeded(1);
    for (let i = 0; i < MUTATIONS; i++) {
      const input = Buffer.from(seeds[i % seeds.length]!);
      for (let left = 1 + random.int(3); left > 0; left--) {
        input[random.int(input.length)] = random.int(256);
      }
      await expect(target.run(input), input.toString('base64')).resolves.toBeUndefined();
    }
  });

  const dir = path.join(FINDINGS, name);
  test.each(existsSync(dir) ? readdirSync(dir) : [])('%s', async (file) => {
    await expect(target.run(readFileSync(path.join(dir, file)))).resolves.toBeUndefined();
  });
});
