/** The checker knows the anomalies of the literature. `x+1` appends, and `x=12` reads [1, 2]. */
import { expect, test } from 'vitest';
import { findAnomaly } from './cycles.ts';

const parse = (text: string) =>
  text
    .split(' ')
    .map(([key, sign, ...rest]) =>
      sign === '+' ? { key: key!, append: rest[0]! } : { key: key!, read: rest },
    );

test.each([
  ['a serial history', ['x+1 y=', 'x=1 y+2', 'x=1 y=2'], 'x=1 y=2', null, null],
  ['a write cycle', ['x+1 y+2', 'x+3 y+4'], 'x=13 y=42', 'cycle', 'cycle'],
  ['an aborted read', ['x=1'], 'x=', 'read', 'read'],
  ['an intermediate read', ['x+1 x+2', 'x=1'], 'x=12', 'cycle', 'cycle'],
  ['circular information', ['x+1 y=2', 'y+2 x=1'], 'x=1 y=2', 'cycle', 'cycle'],
  ['read skew', ['x+1 y+2', 'x= y=2'], 'x=1 y=2', 'cycle', 'cycle'],
  ['write skew', ['x= y+1', 'y= x+2'], 'x=2 y=1', 'cycle', null],
  ['a long fork', ['x+1', 'y+2', 'x=1 y=', 'x= y=2'], 'x=1 y=2', 'cycle', 'cycle'],
  ['a lost update', ['x+1', 'x+2'], 'x=2', 'lost', 'lost'],
  ['a repeated commit', ['x+1'], 'x=11', 'aborted', 'aborted'],
  ['a missed own write', ['x+1 x='], 'x=1', 'list', 'list'],
])('%s', (_, transactions, lists, serializable, snapshot) => {
  const history = transactions.map((text) => ({ accesses: parse(text), begun: 0, ended: 1 }));
  const final = new Map(parse(lists).map(({ key, read }) => [key, read!]));
  const kind = (isolation) => findAnomaly(history, final, isolation)?.split(/\W/)[0] ?? null;
  expect([kind('serializable'), kind('snapshot')]).toEqual([serializable, snapshot]);
});

test('a stale read', () => {
  const history = ['x+1', 'x='].map((text, i) => ({ accesses: parse(text), begun: i, ended: i }));
  expect(findAnomaly(history, new Map([['x', ['1']]]), 'serializable')).toBe(
    'cycle: T0 -time-> T1 -rw-> T0',
  );
});
