/** The steps that a program takes itself, and its crashes. */
import { isShared } from '../programs/sites.ts';
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { frozenMs, setFrozenMs } from '../programs/clock.ts';
import { INDEXES, LEAP_MS, VALUES, nested } from './declarations.ts';
import { ALL_ROWS } from './model.ts';
import { DUPLICATE, NOT_FOUND, ROWS, codeOf, send, sendBatch, type Program } from './program.ts';
import { chooseQuery, compareAll, compareQuery, compareRecords, withoutZip } from './reads.ts';

/** Ends the wait for a watch that has missed a change. */
const WATCH_TIMEOUT_MS = 20_000;

const typesOf = async ({ db, name }: Program) =>
  (await db.admin.describeTable(name)).attributes.CELLAR_TYPES;

export function write(p: Program) {
  const { table, shape } = p.r.pick(...p.handles);
  return p.write(table, p.operation(shape));
}

/** Each process has rows of its own, so only the winner of a unique value is left open. */
export async function burst(
  p: Program,
  meanwhile?: () => Promise<unknown>,
  { mayLoseReplies = false, indexes = p.indexes } = {},
) {
  const { r } = p;
  const hot = r.oneIn(3);
  const isQuiet = meanwhile === undefined;
  const types = isQuiet && (await typesOf(p));
  const calls = p.handles.flatMap(({ table, shape }, i) => {
    const rows = ROWS.filter((_, at) => at % 2 === i).slice(0, hot ? 1 : undefined);
    let operations = r.list(12, () => p.operation(shape, rows));
    // After a later write of its row, a refusal that was lost comes back as another error.
    if (mayLoseReplies) operations = [...new Map(operations.map((one) => [one.row, one])).values()];
    if (r.oneIn(2)) return operations.map((one) => [one, codeOf(send(table, one))]);
    const codes = sendBatch(table, operations);
    return operations.map((one, at) => [one, codes.then((all) => all[at])]);
  });
  const [codes] = await Promise.all([
    Promise.all(calls.map(async ([, code]) => code)),
    meanwhile?.(),
  ]);
  if (isQuiet) assert.equal(await typesOf(p), types);
  for (const [i, [operation]] of calls.entries()) {
    if (codes[i] === DUPLICATE && indexes.some((name) => INDEXES[name].unique)) continue;
    assert.equal(codes[i], p.model.apply(operation) ? null : NOT_FOUND);
  }
}

/** A batch alone has the outcomes of its operations one after another. They contend for few values. */
export async function batch(p: Program) {
  const { table, shape } = p.r.pick(...p.handles);
  const operations = p.r.list(16, () => p.operation(shape));
  for (const { values } of operations) if (values?.c !== undefined) values.c = p.r.pick(1, 2, 3);
  assert.deepEqual(
    await sendBatch(table, operations),
    operations.map((one) => p.expect(one)),
  );
}

/** Half of the transactions keep to two rows, so that their writes meet. */
function chooseOperations(p: Program) {
  const rows = p.r.oneIn(2) ? ROWS : [p.r.pick(...ROWS), p.r.pick(...ROWS)];
  return p.r.list(rows === ROWS ? 5 : 9, () => p.operation(p.handles[0].shape, rows));
}

/** Splits the table at `at`, and returns the test for the rows that were in this row's region before. */
async function splitBeneath(p: Program, row: string, at: string) {
  const starts = (await p.db.regions(p.name)).map(({ startKey }) => Buffer.from(startKey));
  const regionOf = (one) => starts.findLastIndex((start) => start.compare(Buffer.from(one)) <= 0);
  if (!starts.some((start) => start.toString() === at)) await p.db.admin.split(p.name, at);
  return (other) => regionOf(other) === regionOf(row);
}

export async function transact(p: Program, operations = chooseOperations(p)) {
  const { r } = p;
  const [{ table: outside, shape }] = p.handles;
  const prefix = r.oneIn(3) ? operations[0]?.row : undefined;
  const splitAt = r.pick('c', 'f');
  const indexes = prefix === undefined ? p.indexes : [];
  const steps = operations.map((one) => [one, chooseQuery(r, indexes), r.oneIn(2), r.oneIn(2)]);
  let next;
  const work = async (table) => {
    next = p.model.copy();
    const reads = [];
    const compareRecord = (row) => {
      const get = async (own) => {
        const values = await table.get(row, own.select && own);
        return values === null ? [] : [{ row, values }];
      };
      return compareRecords(
        get,
        next.records(shape).filter((one) => one.row === row),
        shape,
      );
    };
    const compareIndex = (name, query) => {
      const scan = (own) =>
        table
          .index(name)
          .scan({ ...query, ...own })
          .toArray();
      const done = compareRecords(scan, next.select(name, query, shape), shape, query);
      // The work awaits its reads only at its end.
      done.catch(() => null);
      reads.push(done);
    };
    // A client's transaction begins with its first read, and each attempt finds its region anew.
    const isInRegion =
      prefix && (await compareRecord(prefix).then(() => splitBeneath(p, prefix, splitAt)));
    for (const [operation, read, isAwaited, readsFirst] of steps) {
      if (isInRegion?.(operation.row) === false) continue;
      if (readsFirst) await compareRecord(operation.row);
      // A put or replace that may not create its record would fail the whole transaction.
      if (/put|replace/.test(operation.kind) && !next.copy().apply(operation)) continue;
      const done = send(table, operation);
      if (!next.apply(operation)) assert.equal(await codeOf(done), NOT_FOUND);
      else if (isAwaited) await done;
      // A duplicate is refused at the commit. Until then, its order in the index is open.
      if (read === null || next.hasDuplicate(read.name)) continue;
      compareIndex(read.name, read.query);
    }
    for (const name of indexes.filter((one) => !next.hasDuplicate(one))) compareIndex(name, {});
    for (const done of reads) await done;
  };
  const { BackendTable, Mistakes } = p.setting.library;
  // The bare target of a client's call covers its whole region.
  const ofClient = { table: () => BackendTable.own(outside.raw, Mistakes.IGNORED) };
  const running = prefix
    ? outside.within(ofClient).transact(prefix, work)
    : p.db.transact((tx) => work(outside.within(tx)));
  const outcome = await running.then(
    () => null,
    (error) => error,
  );
  if (outcome !== null && outcome.code !== DUPLICATE) throw outcome;
  assert.equal(outcome?.code ?? null, p.refusalOf(next));
  if (outcome === null) p.model = next;
}

/** A transaction changes a record, changes it back, and adds to a counter that it had before. */
export async function revisit(p: Program) {
  const [{ table, shape }] = p.handles;
  const rows = [p.r.pick(...ROWS)];
  const choose = (kind) => {
    const operation = p.operation(shape, rows);
    return operation.kind === kind && operation.ttl === undefined ? operation : choose(kind);
  };
  const [put, increment] = [choose('put'), choose('increment')];
  for (const operation of [put, increment]) await p.write(table, operation);
  await transact(p, [increment, choose('replace'), put]);
}

/** Each record takes the next one's value. */
export function swap(p: Program) {
  const [{ shape }] = p.handles;
  const column = p.r.pick('c', 'c', 'b');
  const all = p.model.records(shape).filter(({ values }) => column in values);
  const valuesAt = (i) => ({ [column]: all[(i + 1) % all.length].values[column] });
  return transact(
    p,
    all.map(({ row }, i) => ({ kind: 'update', row, shape, values: valuesAt(i) })),
  );
}

export async function range(p: Program) {
  const { r } = p;
  const [start, stop, isAll] = [r.pick('a', 'c', 'e'), r.pick('f', 'h', 'z'), r.oneIn(4)];
  const gone = p.model.records(ALL_ROWS).filter(({ row }) => isAll || (row >= start && row < stop));
  const { table, shape } = r.pick(...p.handles);
  assert.equal(await table.deleteRange(isAll ? { all: true } : { start, stop }), gone.length);
  for (const { row } of gone) p.model.apply({ kind: 'delete', row, shape });
}

/** Writes without the types: the store must keep its indexes, or refuse. */
export async function bypass(p: Program) {
  // The rule of one deadline leaves out untyped writes.
  if (p.model.isWhole) return write(p);
  const [row, a] = [p.r.pick(...ROWS), p.r.pick(...VALUES.a)];
  const code = await codeOf(p.handles[1].table.raw.put(row, { 'd:a': a }));
  assert.equal(code, p.expect({ kind: 'put', row, shape: ALL_ROWS, values: { a } }));
}

export async function pin(p: Program) {
  const [pinned, model] = [await p.db.snapshot(), p.model.copy()];
  await burst(p);
  if (p.r.oneIn(4)) await p.db.admin.flush(p.name);
  if (p.r.oneIn(3)) await deploy(p);
  await compareAll(p, { table: p.handles[0].table.within(pinned), model });
  await compareQuery(p, { model, more: { asOf: pinned.tso } });
  await pinned.release();
}

/** Today's declaration reads an earlier state. */
export async function past(p: Program) {
  for (const then of p.past) await compareAll(p, then);
}

/** A watch's events lead to the table's records. */
export async function watch(p: Program) {
  const { table, shape } = p.r.pick(...p.handles);
  const stop = new AbortController();
  const timer = setTimeout(() => stop.abort(), WATCH_TIMEOUT_MS);
  // A record that lacks a required field would end the watch.
  const { options = {}, narrow = (values) => values } =
    shape.marks.length < shape.required.length ? withoutZip(shape) : {};
  const expected = () =>
    new Map(p.model.records(shape).map(({ row, values }) => [row, narrow(values)]));
  const seen = new Map();
  let hasWritten = false;
  try {
    for await (const { kind, row, values } of table.watch({ ...options, signal: stop.signal })) {
      if (kind === 'put') seen.set(row, values);
      else if (kind === 'delete') seen.delete(row);
      else if (kind === 'reset') seen.clear();
      else if (!hasWritten) {
        assert.deepEqual(seen, expected());
        await burst(p);
        hasWritten = true;
      }
      if (hasWritten && isDeepStrictEqual(seen, expected())) return;
    }
    assert.deepEqual(seen, expected());
  } finally {
    clearTimeout(timer);
  }
}

export async function expire(p: Program) {
  setFrozenMs(frozenMs()! + LEAP_MS);
  await p.setting.holder?.followClock();
  p.model.nowMs += LEAP_MS;
  p.model.expire(p.indexes);
  await settleExpired(p);
}

/** Checks the cells after a change of the clock or of the ttl. */
async function settleExpired(p: Program) {
  await p.checkExpired();
  if (!p.model.hasUncovered) return;
  // A flush or compaction that began earlier still drops the values that were covered or expired then.
  await p.db.admin.flush(p.name);
  await p.db.admin.compact(p.name);
  p.model.coverAgain();
  await p.checkExpired();
}

/** Leaves `zip` optional: whether version 3 starts while an older one writes depends on timing. */
const redeclare = (p: Program, indexes = p.indexes) =>
  p.declare(0, { version: Math.min(p.versions[0], 2), indexes });

/** Adds or drops an index while both processes write. */
export async function toggle(p: Program) {
  const name = p.r.pick(...Object.keys(INDEXES));
  const isDrop = p.indexes.includes(name);
  const without = (indexes) => indexes.filter((one) => one !== name);
  const [[{ table: old }], before] = [p.handles, await p.db.tso()];
  let code;
  const change = async () => {
    code = await codeOf(isDrop ? old.dropIndex(name) : redeclare(p, [name]));
  };
  await burst(p, change, { indexes: [...p.indexes, name] });
  assert.ok(code === null || (code === DUPLICATE && INDEXES[name].unique), code);
  const isThere = !isDrop && code === null;
  p.indexes = isThere ? [...p.indexes, name] : without(p.indexes);
  for (const then of p.past) then.indexes = without(then.indexes);
  await p.start(0);
  if (!isDrop && !isThere) return;
  const read = isDrop
    ? old.index(name).count()
    : p.handles[0].table.index(name).count({ asOf: before });
  assert.equal(await codeOf(read), 'IndexNotReadyException');
}

/** Upgrades one process or rolls it back, while the other keeps its version. */
export function deploy(p: Program) {
  const process = p.hasLastingOlder ? 0 : p.r.int(2);
  p.versions[process] = p.r.pick(1, 1, 2, 3, 3);
  p.log.push(`(${p.versions.join(' beside ')})`);
  return p.start(process);
}

/** Reads through the indexes and writes, again and again, until `work` has ended. */
export async function keepWorking(p: Program, work: Promise<unknown>) {
  const state = { isDone: false };
  const code = codeOf(work).finally(() => (state.isDone = true));
  // The number of rounds depends on timing, and must not change the later choices.
  const batches = Array.from({ length: 4 }, () =>
    p.r.list(6, () => p.operation(p.handles[1].shape)),
  );
  while (!state.isDone || batches.length > 0) {
    const operations = batches.pop() ?? [];
    assert.deepEqual(
      await sendBatch(p.handles[1].table, operations),
      operations.map((one) => p.expect(one)),
    );
    assert.equal(await compareAll(p).catch((error) => error), undefined);
    await new Promise(setImmediate);
  }
  assert.equal(await code, null);
}

/** Declares another ttl. In an indexed table, a longer one changes no result, even meanwhile. */
export async function retime(p: Program) {
  const ttl = p.pickTableTtl(Infinity);
  const isSeamless = ttl > p.model.ttl && p.indexes.length > 0 && !p.model.isWhole;
  p.log.push(`(${p.model.ttl} to ${ttl})`);
  // Random steps seldom leave expired values in the store just before its ttl grows.
  if (isSeamless && p.r.oneIn(2)) for (let ms = 0; ms < p.model.ttl; ms += LEAP_MS) await expire(p);
  p.model.setTtl(ttl, p.indexes);
  await (isSeamless ? keepWorking(p, redeclare(p)) : redeclare(p));
  await settleExpired(p);
  // With `expiry: 'record'`, handles that were already open are outside the rule.
  if (p.model.isWhole) await p.attach();
  else if (p.hasLastingOlder) await p.start(0);
  await compareAll(p);
}

/** Kills the store amid puts. Each is there whole or not at all, as its value of `n` shows. */
export async function kill(p: Program) {
  const { r } = p;
  const [{ table, shape }] = p.handles;
  // With SKIP_WAL, only the commits that touch an index are atomic across families.
  const durability = r.oneIn(2) && p.indexes.includes('byN') ? 'SKIP_WAL' : undefined;
  const n = 1000n * BigInt(p.log.length);
  const puts = ROWS.map((row) => p.operation(shape, [row])).filter(({ kind }) => kind === 'put');
  const acknowledged = new Set();
  const calls = puts.map(({ row, values, ttl }) =>
    table.put(row, nested(Object.assign(values, { n })), { ttl, durability }).then(
      () => acknowledged.add(row),
      () => null,
    ),
  );
  await calls[r.int(calls.length + 1)];
  const durable = durability === undefined ? [...acknowledged] : [];
  if (r.oneIn(2)) void p.db.admin.flush(p.name).catch(() => null);
  await p.setting.site.kill();
  for (const put of puts) {
    if ((await p.db.table(p.name).get(put.row))?.int64('d:n') === n) p.model.apply(put);
    else assert.ok(!durable.includes(put.row), `the put of ${put.row} is lost`);
  }
  await p.attach();
  await compareAll(p);
}

export async function crash(p: Program) {
  const { site, way } = p.setting;
  await burst(p, async () => (p.r.oneIn(2) ? site.crash() : undefined), { mayLoseReplies: true });
  // After a takeover this process holds the folder. Another process is to hold it again.
  if (isShared(way)) await site.reopen().then(() => p.attach());
}
