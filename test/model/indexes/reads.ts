/** Reads a program's table, and compares the results with its model. */
import assert from 'node:assert/strict';
import type { Choices } from '../programs/choices.ts';
import { VALUES, fieldsOf, type Shape } from './declarations.ts';
import { isCrossed } from './model.ts';
import type { Program } from './program.ts';

export const plain = (records) => records.map(({ row, values }) => ({ row, values }));

/** Returns the options of a read of all fields but `zip`, and what it makes of a record. */
export function withoutZip({ columns }: Shape) {
  const select = [...new Set(columns.map((one) => one.split(':')[0]))].filter(
    (one) => one !== 'zip',
  );
  return { options: { select }, narrow: ({ zip: _, ...values }) => values };
}

/**
 * Compares the records of `read`, which takes further options. If one of them lacks a required `zip`,
 * the read must name it, and a read without that field must work. Both begin at the call.
 */
export async function compareRecords(read, expected, shape: Shape, { select } = {}) {
  const needsZip = shape.required.includes('zip') && select === undefined;
  const lacking = expected.find(({ values }) => needsZip && !('zip' in values));
  // Any other error, such as the conflict of a transaction, is the caller's.
  const whole = read({}).then(plain, (error) => {
    if (error instanceof RangeError) return error.message.split(':')[0];
    throw error;
  });
  if (lacking === undefined) return assert.deepEqual(await whole, expected);
  const { options, narrow } = withoutZip(shape);
  const [found, message] = await Promise.all([read(options), whole]);
  const text = `Record '${lacking.row}' lacks the required field zip of table `;
  assert.equal(message.slice(0, text.length), text);
  assert.deepEqual(
    plain(found),
    expected.map(({ row, values }) => ({ row, values: narrow(values) })),
  );
}

/** By default, the first handle reads the present. `more` has options for each read. */
const viewOf = ({ handles, model, indexes }: Program, view: object) => ({
  ...handles[0],
  model,
  indexes,
  more: {},
  ...view,
});

const chooseValues = (r: Choices, name: string, count = 1 + r.int(3)) =>
  fieldsOf(name)
    .slice(0, count)
    .map((field) => r.pick(...VALUES[field]));

const choosePositions = (r: Choices, name: string) =>
  r.some(3, {
    prefix: chooseValues(r, name, 1 + r.int(2)),
    start: chooseValues(r, name),
    stop: chooseValues(r, name),
    startInclusive: false,
    stopInclusive: true,
    reversed: true,
  });

/** Bounds one field by value. The prefix, or both bounds, fix the fields before it. */
function chooseValueBounds(r: Choices, name: string) {
  const fixed = chooseValues(r, name, r.int(fieldsOf(name).length));
  const bound = () => [...fixed, r.pick(...VALUES[fieldsOf(name)[fixed.length]])];
  const both = { [r.pick('gt', 'gte')]: bound(), [r.pick('lt', 'lte')]: bound() };
  return { ...(r.oneIn(2) ? both : { ...r.some(2, both), prefix: fixed }), reversed: r.oneIn(2) };
}

/** Returns null if there is no index. */
export function chooseQuery(r: Choices, indexes: string[]) {
  if (indexes.length === 0) return null;
  const name = r.pick(...indexes);
  const range = r.oneIn(3) ? chooseValueBounds(r, name) : choosePositions(r, name);
  if (isCrossed(name, range)) delete range.stop;
  const more = r.some(4, {
    limit: r.int(4),
    where: r.pick({ note: 'x' }, { role: 'guest' }),
    select: ['note'],
  });
  return { name, query: { ...range, ...more } };
}

/** Compares one read through an index. */
export async function compareQuery(p: Program, view = {}) {
  const { r } = p;
  const { table, shape, model, indexes, more } = viewOf(p, view);
  const read = chooseQuery(r, indexes);
  if (read === null) return;
  const { name, query } = read;
  const crossed = choosePositions(r, name);
  if (isCrossed(name, crossed))
    await assert.rejects(table.index(name).count(crossed), /lies after its stop/);
  const index = table.index(name);
  const { limit, select, ...range } = query;
  const how = r.pick('scan', 'scan', 'count', 'get', 'page');
  if (how === 'scan') {
    const scan = (own) => index.scan({ ...query, ...more, ...own }).toArray();
    return compareRecords(scan, model.select(name, query, shape), shape, query);
  }
  const all = model.select(name, range, shape);
  if (how === 'count') return assert.equal(await index.count({ ...range, ...more }), all.length);
  if (how === 'get') {
    const some = r.pick(undefined, ...model.sorted(name, shape))?.values;
    const prefix = fieldsOf(name).map((field) => some?.[field] ?? r.pick(...VALUES[field]));
    const get = async (own) =>
      [await index.get(prefix, { select, ...more, ...own })].filter(Boolean);
    return compareRecords(
      get,
      model.select(name, { prefix, select, limit: 1 }, shape),
      shape,
      query,
    );
  }
  const options = { ...range, ...more, limit: 1 + r.int(3) };
  await compareRecords((own) => readPages(index, { ...options, ...own }), all, shape);
}

/** Returns the records of all pages, and checks the way back from the last one. */
async function readPages(index, options) {
  const pages = [await index.page(options)];
  while (pages.at(-1).next !== null)
    pages.push(await index.page({ ...options, cursor: pages.at(-1).next }));
  if (pages.length > 1) {
    const back = await index.page({ ...options, cursor: pages.at(-1).previous });
    assert.deepEqual(back.records, pages.at(-2).records);
  }
  return pages.flatMap(({ records }) => records);
}

/** Compares all records, and the whole of each index. */
export async function compareAll(p: Program, view = {}) {
  const { table, shape, model, indexes, more } = viewOf(p, view);
  const scanOf = (source) => (own) => source.scan({ ...more, ...own }).toArray();
  const records = model.records(shape);
  await compareRecords(scanOf(table), records, shape);
  if (shape.marks.length < shape.required.length)
    assert.equal(await table.count(more), records.length);
  for (const name of indexes) {
    assert.equal(model.hasDuplicate(name), false);
    await compareRecords(scanOf(table.index(name)), model.select(name, {}, shape), shape);
  }
}
