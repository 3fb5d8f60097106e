/** Reads a program's table, and compares the results with its model. */
import assert from 'node:assert/strict';
import type { Choices } from '../programs/choices.ts';
import { VALUES, fieldsOf } from './declarations.ts';
import type { Program } from './program.ts';

export const plain = (records) => records.map(({ row, values }) => ({ row, values }));

/** By default, the first handle reads the present. `more` has options for each read. */
const viewOf = ({ handles, model, indexes }: Program, view: object) => ({
  ...handles[0],
  model,
  indexes,
  more: {},
  ...view,
});

/** Returns null if there is no index. */
export function chooseQuery(r: Choices, indexes: string[]) {
  if (indexes.length === 0) return null;
  const name = r.pick(...indexes);
  const bound = () =>
    fieldsOf(name)
      .slice(0, 1 + r.int(2))
      .map((field) => r.pick(...VALUES[field]));
  const query = r.some(4, {
    prefix: bound(),
    start: bound(),
    stop: bound(),
    startInclusive: false,
    stopInclusive: true,
    reversed: true,
    limit: r.int(4),
    where: r.pick({ note: 'x' }, { role: 'guest' }),
    select: ['note'],
  });
  return { name, query };
}

/** Compares one read through an index. */
export async function compareQuery(p: Program, view = {}) {
  const { r } = p;
  const { table, shape, model, indexes, more } = viewOf(p, view);
  const read = chooseQuery(r, indexes);
  if (read === null) return;
  const { name, query } = read;
  const index = table.index(name);
  const { limit, select, ...range } = query;
  const how = r.pick('scan', 'scan', 'count', 'get', 'page');
  if (how === 'scan')
    return assert.deepEqual(
      plain(await index.scan({ ...query, ...more }).toArray()),
      model.select(name, query, shape),
    );
  const all = model.select(name, range, shape);
  if (how === 'count') return assert.equal(await index.count({ ...range, ...more }), all.length);
  if (how === 'get') {
    const some = r.pick(undefined, ...model.sorted(name, shape))?.values;
    const prefix = fieldsOf(name).map((field) => some?.[field] ?? r.pick(...VALUES[field]));
    const found = await index.get(prefix, { select, ...more });
    return assert.deepEqual(
      plain(found ? [found] : []),
      model.select(name, { prefix, select, limit: 1 }, shape),
    );
  }
  const options = { ...range, ...more, limit: 1 + r.int(3) };
  const pages = [await index.page(options)];
  while (pages.at(-1).next !== null)
    pages.push(await index.page({ ...options, cursor: pages.at(-1).next }));
  assert.deepEqual(plain(pages.flatMap(({ records }) => records)), all);
  if (pages.length < 2) return;
  const back = await index.page({ ...options, cursor: pages.at(-1).previous });
  assert.deepEqual(back.records, pages.at(-2).records);
}

/** Compares all records, and the whole of each index. */
export async function compareAll(p: Program, view = {}) {
  const { table, shape, model, indexes, more } = viewOf(p, view);
  assert.deepEqual(plain(await table.scan(more).toArray()), model.records(shape));
  for (const name of indexes) {
    assert.equal(model.hasDuplicate(name), false);
    assert.deepEqual(
      plain(await table.index(name).scan(more).toArray()),
      model.select(name, {}, shape),
    );
  }
}
