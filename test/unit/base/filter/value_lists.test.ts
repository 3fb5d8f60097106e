/** A MUST_PASS_ONE list of SingleColumnValueFilters passes the rows that any member passes. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { mustPassOne, open, singleColumnValueFilter } from '../../../../src/index.ts';

const VALUES = ['', 'a', 'ab', 'b', 'é'];
const kinds = fc.record({
  column: fc.constantFrom('f:p', 'f:q', 'g:q'),
  operator: fc.constantFrom('EQUAL', 'EQUAL', 'EQUAL', 'NOT_EQUAL'),
  filterIfMissing: fc.boolean(),
  latestVersionOnly: fc.boolean(),
});

test('members that are alike, and one that differs in any respect', async () => {
  await using db = await open();
  await db.admin.createTable({ name: 't', families: [{ name: 'f', VERSIONS: 2 }, 'g'] });
  const table = db.table('t');
  // Each column has its versions, newest first.
  const rows = [
    { 'f:z': ['a'] },
    ...VALUES.flatMap((a) => VALUES.map((b) => ({ 'f:p': [b], 'f:q': [a, b], 'g:q': [b] }))),
  ];
  for (const [i, row] of rows.entries()) {
    for (const [column, versions] of Object.entries(row)) {
      for (const [age, value] of versions.entries())
        await table.put(`${10 + i}`, { [column]: value }, { ts: 9 - age });
    }
  }
  const passes = (row, { column, operator, value, filterIfMissing, latestVersionOnly }) =>
    row[column]
      ?.slice(0, latestVersionOnly ? 1 : 2)
      .some((one) => (one === value) === (operator === 'EQUAL')) ?? !filterIfMissing;
  const lists = fc.array(fc.constantFrom(...VALUES, 'aa'), { minLength: 1, maxLength: 5 });
  await fc.assert(
    fc.property(kinds, kinds, fc.nat(6), lists, async (kind, other, at, values) => {
      const members = values.map((value) => ({ ...kind, value }));
      Object.assign(members.at(-1), Object.fromEntries(Object.entries(other).slice(at, at + 1)));
      const filter = mustPassOne(
        ...members.map(({ column, operator, value, ...flags }) =>
          singleColumnValueFilter(column, operator, value, flags),
        ),
      );
      const found = await table.scan({ filter, versions: 2 }).toArray();
      expect(found.map(({ rowText, cells }) => [rowText, cells.length])).toEqual(
        rows.flatMap((row, i) =>
          members.some((one) => passes(row, one))
            ? [[`${10 + i}`, Object.values(row).flat().length]]
            : [],
        ),
      );
    }),
    { numRuns: 300 },
  );
});
