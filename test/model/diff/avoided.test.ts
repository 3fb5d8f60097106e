/** Rounds keep out of what HBase does wrong: rules that README.md states, each as narrow as it says there. */
import { expect, test } from 'vitest';
import { seeded } from '../../../src/io/index.ts';
import { leavesEmptyColumn, showsExpired, stampsTwice } from './avoided.ts';
import { isRead } from './commands.ts';
import type { ScanCommand } from './commands.ts';
import { Generator } from './generate.ts';

const ROUNDS = Array.from({ length: 60 }, (_, seed) => new Generator(seeded(seed)).round(8));

test('MIN_VERSIONS is 1 at most beside NEW_VERSION_BEHAVIOR, and beside nothing else', () => {
  const families = ROUNDS.flatMap((round) => round.families);
  expect(families.filter(showsExpired)).toEqual([]);
  const minimums = (isNew: boolean): Set<unknown> =>
    new Set(
      families
        .filter((family) => 'NEW_VERSION_BEHAVIOR' in family === isNew)
        .map((family) => family['MIN_VERSIONS'] ?? '0'),
    );
  expect(minimums(true)).toEqual(new Set(['0', '1']));
  expect(minimums(false)).toEqual(new Set(['0', '1', '2']));
});

test('raw scans leave no empty column early where cases have one, and do so elsewhere', () => {
  const kinds = new Set<string>();
  for (const round of ROUNDS) {
    for (const one of round.cases) {
      const commands = one.flat();
      const hasEmpty = commands.some(
        (command) => command.op === 'put' && command.cells.some(({ q }) => q === ''),
      );
      const scans = commands.filter(
        (command): command is ScanCommand => isRead(command) && command.op === 'scan',
      );
      for (const scan of scans) {
        if (scan.raw !== 1 || scan.columns !== undefined) continue;
        kinds.add(`${hasEmpty ? 'empty' : 'named'} ${scan.versions === 100 ? 'all' : 'some'}`);
        if (leavesEmptyColumn(scan, hasEmpty)) expect(scan.versions).toBe(100);
      }
    }
  }
  expect(kinds).toEqual(new Set(['empty all', 'named all', 'named some']));
});

test("a put that takes the clock meets no delete of its column's latest version, but all other deletes", () => {
  const put = (ts) => ({ op: 'put', row: 'r', cells: [{ f: 'f', q: 'a', v: 'v', ts }] });
  const remove = (spec) => ({ op: 'delete', row: 'r', ...spec });
  const latest = remove({ versions: [['f', 'a']] });
  expect(stampsTwice([put(), latest])).toBe(true);
  expect(stampsTwice([latest, put()])).toBe(true);
  expect(stampsTwice([put(5), latest])).toBe(false);
  expect(stampsTwice([put(), { ...latest, ts: 5 }])).toBe(false);
  expect(stampsTwice([put(), remove({ versions: [['f', 'b']] })])).toBe(false);
  expect(stampsTwice([put(), remove({ columns: [['f', 'a']] })])).toBe(false);
});

test('a put that takes the clock meets no increment or append, in any column', () => {
  const put = (ts) => ({ op: 'put', row: 'r', cells: [{ f: 'f', q: 'a', v: 'v', ts }] });
  const increment = { op: 'increment', row: 'r', amounts: [['g', 'b', '1']] };
  const append = { op: 'append', row: 'r', values: [['f', 'b', 'v']] };
  expect(stampsTwice([increment, put()])).toBe(true);
  expect(stampsTwice([put(), append])).toBe(true);
  expect(stampsTwice([put(5), append])).toBe(false);
});
