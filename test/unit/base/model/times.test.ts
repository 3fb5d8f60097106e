import { expect, test } from 'vitest';
import { parseDuration, parseTime } from '../../../../src/base/model/index.ts';

const NOON = Date.UTC(2024, 4, 31, 12);
const HOUR = 3_600_000;

test.each<[string, unknown]>([
  ['now', 'now'],
  ['450142391500800001', 450142391500800001n],
  [String(NOON), NOON],
  ['-5m', NOON - 300_000],
  ['-1h30m', NOON - 1.5 * HOUR],
  ['-9999w', 0],
  ['2024-05-31', NOON - 12 * HOUR],
  ['2024-05-31T12:00Z', NOON],
  [' 2024-05-31 12:00:00 UTC ', NOON],
  ['2024-05-31T12:00:00.123456Z', NOON + 123],
  ['2024-05-31T17:30:00+05:30', NOON],
  ['2024-05-31T17:30:00 05:30', NOON],
  ['2024-05-31 14:00:00 +0200', NOON],
  ['2024-05-31 10:00:00-02', NOON],
  ['2024-02-29T23:31:30-12:00', Date.UTC(2024, 2, 1, 11, 31, 30)],
])('%s means the same everywhere', (text, want) => {
  for (const zone of ['local', 'utc'] as const) {
    expect(parseTime(text, NOON, zone)).toEqual(typeof want === 'number' ? new Date(want) : want);
  }
});

test('a time without a zone is read in the default one', () => {
  const text = '2024-05-31 12:00:00.000';
  expect(parseTime(text, 0, 'utc')).toEqual(new Date(NOON));
  for (const local of [text, 'May 31, 2024 12:00', '2024/5/31 12:00']) {
    expect(parseTime(local, 0, 'local')).toEqual(new Date(2024, 4, 31, 12));
  }
  expect(parseTime('May 31, 2024 12:00', 0, 'utc')).toBeNull();
});

test.each([
  ...['', '-', '-5', '-5x', '1.5', 'last 5', 'yesterday', '9223372036854775808'],
  ...['2024-02-30', '2023-02-29T10:00:00Z', '2024-04-31 10:00', '2024-13-01', '2024-05-01T25:00Z'],
  ...['30 February 2024', 'Feb 30, 2024 10:30 GMT', '2024/2/30', '4/31/2024', '2024-2-30'],
])('%j is no time', (text) => {
  expect([parseTime(text, NOON, 'local'), parseTime(text, NOON, 'utc')]).toEqual([null, null]);
});

test('a duration needs a unit for each number', () => {
  const good = ['250ms', '90s', '6m', '1.5h', '1h30m', '30 d', '4w', '0s'];
  expect(good.map(parseDuration)).toEqual([250, 90e3, 360e3, 5400e3, 5400e3, 2592e6, 24192e5, 0]);
  const bad = ['', '30', 'd', '-1d', '6M', '6mo', '1y', '1h30', ' 1d', '30 days', '1e3s'];
  expect(bad.filter((text) => parseDuration(text) !== null)).toEqual([]);
});
