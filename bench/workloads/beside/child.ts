/** The programs of the benchmark `beside`. Each runs the bundle of one build, as a user's does. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Cellar from '../../../src/index.ts';

const COLUMNS = 10;
const VALUE_BYTES = 100;
const OPENS = 100;
const CALL_EVERY_MS = 2;
const HOT_ROWS = 1000;

const [role, dist, folder, argument] = process.argv.slice(2) as [string, string, string, string];
const cellar = createRequire(import.meta.url)(`${dist}/bundle/library.cjs`) as typeof Cellar;
const keyOf = (i: number): string => `row${String(i).padStart(9, '0')}`;

/** Fills a table with this many megabytes of values. */
async function fill(megabytes: number): Promise<null> {
  const db = await cellar.open(folder);
  await db.admin.createTable({ name: 't', families: ['f'] });
  await db.admin.createTable({ name: 'hot', families: ['f'] });
  const valuesOf = (): Record<string, Uint8Array> => {
    const bytes = randomBytes(COLUMNS * VALUE_BYTES);
    const valueOf = (i: number): Uint8Array =>
      bytes.subarray(i * VALUE_BYTES, (i + 1) * VALUE_BYTES);
    return Object.fromEntries(Array.from({ length: COLUMNS }, (_, i) => [`f:c${i}`, valueOf(i)]));
  };
  for (let at = 0; at < (megabytes * 1e6) / (COLUMNS * VALUE_BYTES); at += 1000) {
    const puts = Array.from({ length: 1000 }, (_, i) => ({
      put: keyOf(at + i),
      values: valuesOf(),
    }));
    await db.table('t').batch(puts, { throwOnError: true });
  }
  await db.admin.flush('t');
  await db.admin.compact('t', { major: true });
  await db.close();
  return null;
}

/** Returns the milliseconds of each open with its close. */
async function openAndClose(): Promise<number[]> {
  const times: number[] = [];
  while (times.length < OPENS) {
    const startMs = performance.now();
    await (await cellar.open(folder)).close();
    times.push(performance.now() - startMs);
  }
  return times;
}

/**
 * Starts a call every two milliseconds until the parent's message, of which one in ten is a put.
 * Returns the milliseconds from the time at which each was due to its result.
 */
async function serveCalls(): Promise<number[]> {
  const db = await cellar.open(folder);
  const table = db.table('hot');
  const [delays, calls]: [number[], Promise<unknown>[]] = [[], []];
  const stop = new AbortController();
  void once(process, 'message').then(() => stop.abort());
  process.send!(null);
  for (let i = 0, startMs = performance.now(); !stop.signal.aborted; i++) {
    const dueMs = startMs + i * CALL_EVERY_MS;
    const earlyMs = dueMs - performance.now();
    if (earlyMs > 0) await sleep(earlyMs);
    const key = keyOf(i % HOT_ROWS);
    const call: Promise<unknown> = i % 10 === 0 ? table.put(key, { 'f:a': key }) : table.get(key);
    calls.push(call.then(() => delays.push(performance.now() - dueMs)));
  }
  await Promise.all(calls);
  await db.close();
  return delays;
}

const result = await (role === 'fill'
  ? fill(Number(argument))
  : role === 'opens'
    ? openAndClose()
    : serveCalls());
process.send!(result, () => process.disconnect!());
