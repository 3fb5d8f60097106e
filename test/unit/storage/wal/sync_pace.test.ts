/** How long the log may keep the event loop waiting. */
import { expect, test } from 'vitest';
import { SyncPace } from '../../../../src/storage/wal/sync_pace.ts';

/** Cycles in microtasks before one goes through the event loop: usually, and of a writer that has long been alone. */
const SHORT_STREAK = 4;
const LONG_STREAK = 32;

function afterLoneCopies(count: number): SyncPace {
  const pace = new SyncPace(true, { monotonicMs: () => 0 });
  for (let i = 0; i < count; i++) pace.noteCopy(0, 1);
  return pace;
}

function streakOf(pace: SyncPace, needsSync: boolean): number {
  let cycles = 0;
  while (cycles < 1000 && pace.takeMicrotask(needsSync)) cycles++;
  return cycles;
}

test.each([
  { copies: 0, needsSync: false, want: SHORT_STREAK },
  { copies: LONG_STREAK - 1, needsSync: false, want: SHORT_STREAK },
  { copies: LONG_STREAK, needsSync: false, want: LONG_STREAK },
  { copies: 1000, needsSync: false, want: LONG_STREAK },
  { copies: 1000, needsSync: true, want: SHORT_STREAK },
])(
  'after $copies lone copies, sync $needsSync: streaks of $want',
  ({ copies, needsSync, want }) => {
    const pace = afterLoneCopies(copies);
    expect([streakOf(pace, needsSync), streakOf(pace, needsSync)]).toEqual([want, want]);
  },
);

test('a copy of several commits ends a long streak at once, and the next has to be earned anew', () => {
  const pace = afterLoneCopies(LONG_STREAK);
  for (let i = 0; i < 10; i++) pace.takeMicrotask(false);
  pace.noteCopy(0, 2);
  expect(streakOf(pace, false)).toBe(0);
  for (let i = 1; i < LONG_STREAK; i++) pace.noteCopy(0, 1);
  expect(streakOf(pace, false)).toBe(SHORT_STREAK);
  pace.noteCopy(0, 1);
  expect(streakOf(pace, false)).toBe(LONG_STREAK);
});

test('a sync does not go on with a long streak of copies', () => {
  const pace = afterLoneCopies(LONG_STREAK);
  for (let i = 0; i < SHORT_STREAK; i++) pace.takeMicrotask(false);
  expect(pace.takeMicrotask(true)).toBe(false);
});

// By the model in `startsEarly`: two halves gain if a sync takes less than all 64 commits.
test.each([
  { syncMs: 0.8, commitMs: 0.04, want: true },
  { syncMs: 0.8, commitMs: 0.004, want: false },
  { syncMs: 0.1, commitMs: 0.004, want: true },
  { syncMs: 0.8, commitMs: 0.014, want: false },
  { syncMs: 8, commitMs: 0.04, want: false },
])('syncs of $syncMs ms and commits of $commitMs ms overlap: $want', ({ want, ...times }) => {
  let nowMs = 0;
  const pace = new SyncPace(true, { monotonicMs: () => nowMs });
  for (let cycle = 0; cycle < 100; cycle++) {
    for (let i = 0; i < 64; i++, nowMs += times.commitMs) pace.noteCommit();
    pace.noteSync(times.syncMs);
    pace.noteCycle(64, 0);
  }
  expect([pace.startsEarly(31), pace.startsEarly(32)]).toEqual([false, want]);
});

test.each([
  { writer: 'commits back to back', pauses: [0.05], want: 100 },
  { writer: 'reads between its commits', pauses: [0.1, 0.3, 0.2, 0.9, 0.4], want: 100 },
  { writer: 'commits every millisecond', pauses: [0.8], want: 0 },
  { writer: 'commits every 10 ms', pauses: [10], want: 0 },
  { writer: 'makes three commits for each request', pauses: [10, 0, 0], want: 0 },
  { writer: 'pauses after each 100 commits', pauses: [10, ...Array(99).fill(0)], want: 92 },
])('of 100 syncs of a writer that $writer, $want block', ({ pauses, want }) => {
  let nowMs = 0;
  let blocked = 0;
  const pace = new SyncPace(true, { monotonicMs: () => nowMs });
  for (let i = 0; i < 200; i++) {
    nowMs += pauses[i % pauses.length];
    pace.noteCommit();
    if (i >= 100 && pace.mayBlock) blocked++;
    if (i >= 100) expect(pace.isBusy).toBe(pace.mayBlock);
    nowMs += 0.2;
    pace.noteSync(0.2);
    pace.noteCycle(1, 0);
  }
  expect(blocked).toBe(want);
});
