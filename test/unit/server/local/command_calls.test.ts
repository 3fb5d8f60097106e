/** A program that uses `open` stays the only writer: each call is classed as allowed or refused. */
import { expect, test } from 'vitest';
import { METHODS } from '../../../../src/server/cellar/methods.ts';
import { checkCommandCall } from '../../../../src/server/local/command_calls.ts';
import { CONTROLS } from '../../../../src/server/local/controls.ts';
import { TASKS } from '../../../../src/tools/tasks/index.ts';

const TARGETS = ['table', 'writes', 'connection', 'admin', 'session', 'transactions', 'xa'];
const names = (text: string) => text.trim().split(/\s+/).sort();
function passes(check: () => void): boolean {
  try {
    check();
    return true;
  } catch (error) {
    expect(error.message).toContain('is the only writer');
    return false;
  }
}
const allows = (target: string, method: string, first?: unknown) =>
  passes(() => checkCommandCall(target, method, [first]));

test('every method is allowed or refused', () => {
  const allowed = (method) => TARGETS.some((target) => allows(target, method, { task: 'check' }));
  // A new method belongs here if it can change the store, and otherwise in command_calls.ts.
  const changing = `put delete replace batch mutateRow mutateRows increment append
    checkAndMutate completeIndex fillIndex refreshIndex
    transactBegin transactCall transactCalls transactEnd transactWait commitRecords
    transactGroup transactOutcome transactRead
    createNamespace alterNamespace dropNamespace createTable alterTable addFamily modifyFamily
    dropFamily enableTable disableTable truncateTable dropTable flush compact vacuum bulkLoad split
    mergeRegions normalize setSwitch snapshot deleteSnapshot cloneSnapshot restoreSnapshot
    releasePin setKnob begin load prepare commit rollback fence start end forget`;
  const unneeded = 'list scan recover openPin watchOpen secondaryOffer';
  expect([...METHODS].filter((method) => !allowed(method)).sort()).toEqual(
    names(`${changing} ${unneeded}`),
  );
});

test('a method is allowed only on its own target, and a pin only without a name', () => {
  expect(TARGETS.filter((target) => allows(target, 'get'))).toEqual(['table']);
  expect(TARGETS.filter((target) => allows(target, 'status'))).toEqual(['connection']);
  const pins = [undefined, { owner: 'export' }, { name: 'kept' }];
  expect(pins.map((options) => allows('session', 'pin', options))).toEqual([true, true, false]);
});

test('every task is allowed or refused', () => {
  const takes = (task: unknown) => allows('session', 'taskOpen', task);
  const changing = 'import restore replay maintain snapshot push push-cancel pull unfollow';
  // The command runs the first three itself, by calls that read.
  const unneeded = 'export read explain backup-sync push-status pull-status';
  expect(
    Object.keys(TASKS)
      .filter((task) => !takes({ task }))
      .sort(),
  ).toEqual(names(`${changing} ${unneeded}`));
  expect(takes({ task: 'maintain', options: { dryRun: true } })).toBe(true);
  for (const task of [
    null,
    { task: 'constructor' },
    { task: 'archive', keep: false },
    { task: 'archive', keep: null, release: 'backups' },
  ])
    expect(takes(task)).toBe(false);
});

test('the controls that commands may use only read', () => {
  const allowed = Object.keys(CONTROLS).filter((name) => allows('controls', name));
  expect(allowed.sort()).toEqual(names('oracle settings status list'));
});
