/** Reads as tasks end when they are to stop, also where one region is large and nothing of it is found. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { diffMoments, exportTables } from '../../../../src/tools/export/index.ts';
import { InterruptedIOException, Work } from '../../../../src/tools/common/index.ts';
import { runTask } from '../../../../src/tools/tasks/index.ts';
import type { Task } from '../../../../src/tools/tasks/index.ts';
import { openEngine } from '../../../../src/core/engine/index.ts';
import type { EmbeddedConnection } from '../../../../src/core/engine/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';

/** Several steps of a read, in one region. */
const ROWS = 60_000;
const NOTHING = { filter: "ValueFilter(=, 'binary:nobody')" };
const env = memoryEnv();
let store: EmbeddedConnection;

beforeAll(async () => {
  store = await openEngine('store', { env, durability: 'SKIP_WAL' });
  await store.admin.createTable({ name: 't', families: ['f'] });
  for (let from = 0; from < ROWS; from += 5000) {
    await store.table('t').batch(
      Array.from({ length: 5000 }, (_, i) => ({
        put: `row${String(from + i).padStart(6, '0')}`,
        values: { 'f:q': 'v' },
      })),
    );
  }
});

afterAll(() => store.close());

/** Stops when it was asked for the third time, and says so. */
function third(): { readonly isStopped: () => boolean; readonly asked: () => number } {
  let count = 0;
  return { isStopped: () => ++count >= 3, asked: () => count };
}

test.each<{ what: string; task: Task }>([
  { what: 'a count', task: { task: 'read', table: 't', count: {} } },
  { what: 'a count of nothing', task: { task: 'read', table: 't', count: NOTHING } },
  { what: 'a scan of nothing', task: { task: 'read', table: 't', scan: NOTHING } },
])('$what is stopped within its region', async ({ task }) => {
  const { isStopped, asked } = third();
  await expect(runTask(store, task, { isStopped })).rejects.toThrow(InterruptedIOException);
  expect(asked()).toBe(3);
});

test('an export of no rows and a diff are stopped too', async () => {
  const first = third();
  const options = { ...NOTHING, isStopped: first.isStopped };
  await expect(exportTables(store, env, ['t'], 'out', options)).rejects.toThrow(
    InterruptedIOException,
  );
  expect(first.asked()).toBe(3);
  const second = third();
  const work = new Work(env, { isStopped: second.isStopped });
  const found = diffMoments(store, 't', 'now', 'now', { scan: NOTHING, work });
  await expect(found.next()).rejects.toThrow(InterruptedIOException);
  expect(second.asked()).toBe(3);
});

test('tasks that are not stopped end normally', async () => {
  const isStopped = (): boolean => false;
  expect(await runTask(store, { task: 'read', table: 't', count: {} }, { isStopped })).toEqual({
    rows: ROWS,
  });
  expect(await runTask(store, { task: 'read', table: 't', scan: NOTHING }, { isStopped })).toEqual({
    rows: 0,
  });
});
