/** The pool of mutation buffers keeps one buffer for large values, and no more. */
import { expect, test } from 'vitest';
import { simEnv } from '../../../../../src/io/index.ts';
import { start } from '../../../../support/store.ts';

const KIB = 1024;

test.each([
  { sizes: [300 * KIB], edits: 1, kept: [300 * KIB] },
  { sizes: [300 * KIB, 400 * KIB, KIB], edits: 1, kept: [300 * KIB, KIB] },
  { sizes: [1025 * KIB], edits: 1, kept: [] },
  { sizes: [300 * KIB], edits: 2000, kept: [] },
])('keeps %o', async ({ sizes, edits, kept }) => {
  const env = simEnv({ seed: 1 });
  const { rows } = (await env.drive(start(env))).engine;
  const buffers = sizes.map(() => rows.take());
  buffers.forEach((buffer, i) => {
    buffer.reserve(sizes[i]!);
    buffer.at.length = edits;
    rows.release(buffer);
  });
  const again = sizes.map(() => rows.take());
  const reused = buffers.filter((buffer) => again.includes(buffer));
  expect(reused.map(({ buf }) => buf.length)).toEqual(kept);
});
