/**
 * Runs one write through every path, each on a row of its own, and describes what happened: the
 * result or error, the commit's durability and the stored cells. Paths are listed in paths.ts.
 *
 * Each path gets its own copy of the arguments, with rows and values as buffers, and destroys it as
 * soon as its call has returned. A path that reads an argument later therefore fails every case.
 */
import { vi } from 'vitest';
import { toStringBinary } from '../../../src/base/cell/index.ts';
import { ttlOfTags } from '../../../src/base/mutation/index.ts';
import { startServer } from '../../../src/server/index.ts';
import { ThriftClient } from '../../unit/server/gateway/thrift/client.ts';
import { served } from '../../unit/server/rpc/served.ts';

/** Far ahead of the clock. */
export const AHEAD = 2 ** 50;
/** A TTL that keeps even a cell of timestamp 1 alive. */
export const LONG_TTL = 2 ** 45;
const DURABILITIES = ['none', 'SKIP_WAL', 'ASYNC_WAL', 'SYNC_WAL', 'FSYNC_WAL'];
const KINDS = ['put', 'delete', 'increment', 'append'];

export const kindOf = (mutation) => KINDS.find((kind) => kind in mutation);
export const optionsOf = (mutation) => mutation.options ?? mutation.spec;
export const isDelta = (mutation) => 'increment' in mutation || 'append' in mutation;

/** Returns a served store. `context.durabilities` collects the durability of each commit. */
export async function startContext() {
  const context = { ...(await served()), durabilities: [], tableCount: 0, rowCount: 0 };
  await addThriftClients(context);
  const { queue } = context.store.engine;
  for (const [method, optionsAt] of [
    ['commit', 3],
    ['commitParts', 1],
  ]) {
    const original = queue[method].bind(queue);
    vi.spyOn(queue, method).mockImplementation((...args) => {
      context.durabilities.push(DURABILITIES[args[optionsAt].durability]);
      original(...args);
    });
  }
  return context;
}

async function addThriftClients(context) {
  const ports = { thrift: { port: 0 }, thrift2: { port: 0 } };
  const server = await startServer({ connection: context.store, ...ports });
  for (const name of Object.keys(ports)) context[name] = new ThriftClient(server.addresses[name]);
  const closeStore = context[Symbol.asyncDispose];
  context[Symbol.asyncDispose] = () => server.close().then(closeStore);
}

/** Creates a table with the families `f` and `g` and returns its name. */
export async function createTable(context, { f = {}, g = {}, ...settings } = {}) {
  const name = `p${context.tableCount++}`;
  const families = [
    { name: 'f', VERSIONS: 5, ...f },
    { name: 'g', ...g },
  ];
  await context.store.admin.createTable({ name, families, ...settings });
  return name;
}

/**
 * Writes `before`, runs `step` ({ mutations, condition }) through each path that supports it, and
 * returns the outcomes by path name. With `isFlushed` the old cells are in a store file.
 */
export async function runEverywhere(context, paths, tableName, { before = [], step, isFlushed }) {
  const table = context.store.table(tableName);
  const runs = paths
    .filter((path) => path.supports({ ...step, before }))
    .map((path) => ({ path, row: `r${String(context.rowCount++).padStart(6, '0')}` }));
  for (const { row } of runs) {
    for (const mutation of before) await table.mutateRow(row, [materialize(mutation, row)]);
  }
  if (isFlushed) {
    await context.store.admin.flush(tableName);
    // One file is left, so no compaction drops expired cells between two paths.
    await context.store.admin.compact(tableName, { major: true });
  }
  const outcomes = new Map();
  for (const { path, row } of runs) {
    const call = {
      tableName,
      row: Buffer.from(row),
      mutations: step.mutations.map((mutation) => materialize(mutation, row)),
      condition: materialize(step.condition, row),
    };
    context.durabilities.length = 0;
    const outcome = await path.run(context, call).then(
      ({ processed = true, cells = [] }) => ({ processed, returned: cells.sort() }),
      (error) => ({ error: error.className ?? error.cause?.code ?? error.code ?? error }),
    );
    const durability = context.durabilities.at(-1) ?? 'none';
    outcomes.set(path, { ...outcome, durability, stored: await storedCells(table, row) });
  }
  return outcomes;
}

/** Returns the outcome that `path` must have if the reference path has `wanted`. */
export function expectedOf(path, wanted, actual) {
  return path.choosesDurability === false ? { ...wanted, durability: actual.durability } : wanted;
}

/** Returns `family:qualifier=value`, with 8-byte values as numbers. */
export function cellText(family, qualifier, value) {
  const bytes = Buffer.from(value);
  const shown = bytes.length === 8 ? `#${bytes.readBigInt64BE()}` : toStringBinary(bytes);
  return `${family}:${toStringBinary(Buffer.from(qualifier))}=${shown}`;
}

export const cellsOf = (result) =>
  result?.cells.map(({ family, qualifier, value }) => cellText(family, qualifier, value)) ?? [];

/** Returns every cell of the row, markers too. Timestamps of the clock are shown as `now`. */
async function storedCells(table, row) {
  const [result] = await table.scan({ prefix: row, raw: true, versions: Infinity }).nextBatch();
  return (result?.cells ?? []).map(({ family, qualifier, value, ts, type, tags }) => {
    const time = ts >= AHEAD ? `ahead+${Number(ts) - AHEAD}` : ts > 1e12 ? 'now' : ts;
    const ttl = ttlOfTags(tags, 0, tags.length);
    const text = cellText(family, qualifier, value);
    const cell = type === 'Put' ? text : `${text}${type}`;
    return `${cell}@${time}${ttl === 0 ? '' : ` ttl+${ttl - LONG_TTL}`}`;
  });
}

/** Returns a deep copy for `row`, in which rows, values and qualifiers are buffers. */
function materialize(value, row, key = '') {
  if (KINDS.includes(key)) return Buffer.from(row);
  const isBytes = key === 'value' || key === 'qualifier' || key.includes(':');
  if (typeof value === 'string' && isBytes) return Buffer.from(value, 'latin1');
  if (Array.isArray(value)) return value.map((one) => materialize(one, row));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([k, v]) => [k, materialize(v, row, k)]));
}

/** Overwrites the buffers and empties the objects, as a caller that reuses them would. */
export function destroy(...values) {
  for (const value of values) {
    if (value instanceof Uint8Array) value.fill(0x3f);
    else if (typeof value === 'object' && value !== null) {
      destroy(...Object.values(value));
      for (const key of Object.keys(value)) Reflect.deleteProperty(value, key);
    }
  }
}
