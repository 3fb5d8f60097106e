/**
 * A store with a server and its writers in one process, for backup_walk.mjs and backup_kill.mjs: transfers over three tables that keep a
 * sum, by interactive and by two-phase transactions, with flushes, compactions, splits and merges between, and steps of the
 * clock. argv: the data folder, options as JSON. It tells what it tried and what came of it in lines of JSON,
 * from which backup_model.mjs knows the state at every TSO; the last three go to standard output, the others to the
 * end of the journal, DIR.journal.
 *
 *     {"e":"try",op}                        op: id, kind, what it is to do
 *     {"e":"prepared","id":…,"after":TSO,"tso":TSO}   a two-phase one: PREPARED by `tso`, not before `after`
 *     {"e":"deciding","id":…,"after":TSO}   not decided before `after`
 *     {"e":"ok","id":…,"tso":TSO}           committed then;  {"e":"no","id":…}: never
 *     {"e":"ready","url":…}                 the server listens, and what an earlier life left open is told
 *     {"e":"settled","n":…}                 the answer to {"cmd":"settle","n":…} on standard input: all that was committed before is told
 *     {"e":"stopped"}                       that to {"cmd":"stop"}: the store is closed
 */
import { openSync, writeSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { open, realEnv, startServer } from '../../../dist/index.js';
import { ROWS, TABLES, rowName } from './backup_model.mjs';

const dir = process.argv[2];
const options = JSON.parse(process.argv[3]);
const { run = 0, unresolved = [], clockStepMs = 0, pauseMs = 4, isDetailed = false } = options;
const journal = openSync(`${dir}.journal`, 'a');
// Written when it returns: a kill takes nothing of it back. A line that one cut short ends here.
const say = (line) => writeSync(journal, `${JSON.stringify(line)}\n`);
const answer = (line) => process.stdout.write(`${JSON.stringify(line)}\n`);
writeSync(journal, '\n');
const chance = (limit) => Math.floor(Math.random() * limit);
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

const clock = { offsetMs: 0 };
const real = realEnv();
const env = {
  ...real,
  clock: {
    nowMs: () => real.clock.nowMs() + clock.offsetMs,
    monotonicMs: () => real.clock.monotonicMs(),
  },
};
async function opened() {
  for (;;) {
    try {
      return await open(dir, {
        env,
        logSegmentBytes: 65_536,
        autoCompact: false,
        historyFilesMax: 2,
        transactions: { txn_spill_bytes: 400, txn_intent_wait_ms: 2_000 },
      });
    } catch (error) {
      // A tool took the folder while nobody had it.
      if (error.code !== 'FolderLockedException') throw error;
      await sleep(50);
    }
  }
}
const store = await opened();
// Puts of the writers are small: what the log holds is archived for backups and feeds all the same.
const server = await startServer({ connection: store, env, http: { port: 0 } });

let nextId = run * 1_000_000;
let isStopping = false;
/** Commits under way. */
const deciding = new Set();
const track = (promise) => {
  deciding.add(promise);
  return promise.finally(() => deciding.delete(promise));
};
const committed = (id, tso) => say({ e: 'ok', id, tso: String(tso) });
const failed = (id) => say({ e: 'no', id });
const isConflict = ({ code }) =>
  ['RowLockedByTransaction', 'TransactionConflictException', 'TXN_CONFLICT'].includes(code);

const cellsOf = ({ cells }) => {
  const rows = new Map();
  for (const { table, row, family, qualifier, value } of cells) {
    const key = `${table}/${row}`;
    const entry = rows.get(key) ?? { table, put: row, values: {} };
    entry.values[`${family}:${qualifier}`] = value;
    rows.set(key, entry);
  }
  return [...rows.values()];
};

async function interactive(op) {
  say({ e: 'try', op });
  await track(
    store
      .transact(async (tx) => {
        if (op.kind === 'cells') {
          for (const { table, put, values } of cellsOf(op)) tx.table(table).put(put, values);
          return;
        }
        await move(
          op,
          (table, row) => tx.table(table).get(row),
          (table, row, values) => tx.table(table).put(row, values),
        );
      })
      .then(
        ({ tso }) => committed(op.id, tso),
        (error) => {
          if (!isConflict(error)) throw error;
          failed(op.id);
        },
      ),
  );
}

/** Reads both balances and writes what they are then, and a row that says so. */
async function move(op, get, put) {
  const { from, to, amount } = op;
  const read = async ([table, row]) => Number((await get(table, row)).text('f:n'));
  const balances = [await read(from), await read(to)];
  put(from[0], from[1], { 'f:n': String(balances[0] - amount) });
  put(to[0], to[1], { 'f:n': String(balances[1] + amount) });
  put(from[0], `o${op.id}`, { 'g:op': opText(op) });
}

const opText = ({ from, to, amount }) => `${from.join('/')} ${to.join('/')} ${amount}`;

function transfer() {
  const side = () => [TABLES[chance(TABLES.length)], rowName(chance(ROWS))];
  const from = side();
  let to = side();
  while (to.join() === from.join()) to = side();
  return { id: nextId++, kind: 'move', from, to, amount: chance(50) };
}

/** Rows whose numbers are 0 in sum, over all tables. */
function bulk() {
  const id = nextId++;
  const cells = [];
  const count = 2 + 2 * chance(20);
  for (let i = 0; i < count; i++) {
    const value = String(i % 2 === 0 ? 7 + i : -(7 + i - 1));
    cells.push({
      table: TABLES[(i >> 1) % 3],
      row: `p${id}-${String(i).padStart(2, '0')}`,
      family: 'f',
      qualifier: 'n',
      value,
    });
  }
  return { id, kind: 'cells', cells };
}

/** A two-phase transaction: a transfer under `snapshot`, or a bulk of rows. Its decision may be long in coming. */
async function twoPhase() {
  const op = chance(2) === 0 ? transfer() : bulk();
  const label = `t${op.id}`;
  const { transactions } = store;
  say({ e: 'try', op: { ...op, label } });
  const isolation = op.kind === 'move' ? 'snapshot' : 'blind';
  const begun = await transactions.begin({ label, isolation });
  try {
    let operations = [];
    if (op.kind === 'move') {
      const at = { asOf: begun.startTso };
      const put = (table, row, values) => operations.push({ table, put: row, values });
      await move(op, (table, row) => store.table(table).get(row, at), put);
    } else operations = cellsOf(op);
    const half = operations.length >> 1;
    await transactions.load({ label }, 0, operations.slice(0, half));
    await transactions.load({ label }, 1, operations.slice(half));
    const after = await store.tso();
    await transactions.prepare({ label });
    say({ e: 'prepared', id: op.id, after: String(after), tso: String(await store.tso()) });
  } catch (error) {
    if (!isConflict(error) && error.code !== 'TXN_ABORTED') throw error;
    await transactions.rollback({ label });
    return failed(op.id);
  }
  await sleep(op.kind === 'move' ? chance(20) : chance(400));
  await decide(op.id, label, chance(4) > 0);
}

async function decide(id, label, isCommit) {
  say({ e: 'deciding', id, after: String(await store.tso()) });
  const { transactions } = store;
  if (isCommit) return track(transactions.commit({ label }).then(({ tso }) => committed(id, tso)));
  await track(transactions.rollback({ label }).then(() => failed(id)));
}

/** What became of what an earlier life had tried. */
async function resolve({ id, kind, from, cells, label }) {
  if (label === undefined) {
    const [table, row] = kind === 'move' ? [from[0], `o${id}`] : [cells[0].table, cells[0].row];
    const found = await store.table(table).get(row);
    if (found === null) failed(id);
    else committed(id, found.cells[0].tso);
    return;
  }
  const status = await store.transactions.status({ label }).catch((error) => {
    if (error.code !== 'TXN_NOT_FOUND') throw error;
    return { state: 'ABORTED' };
  });
  if (status.state === 'COMMITTED') committed(id, status.tso);
  else if (status.state === 'PREPARED') await decide(id, label, chance(2) === 0);
  else failed(id);
}

// ---- A table whose cells have timestamps of their own, versions and markers of all kinds -----------------------------------

// Above those of earlier lives: a put below a marker that a compaction has dropped would be seen.
let nextTs = 1000 + run * 100_000;

async function detail() {
  const table = store.table('d');
  const id = nextId++;
  const row = `k${chance(6)}`;
  const qualifier = `q${chance(3)}`;
  const family = 'fg'[chance(2)];
  const ts = nextTs++;
  const kind = [
    'Put',
    'Put',
    'Put',
    'Put',
    'Put',
    'DeleteColumn',
    'Delete',
    'DeleteFamily',
    'DeleteFamilyVersion',
  ][chance(9)];
  const column = `${family}:${qualifier}`;
  // Below the newest, so that something is left.
  const at = kind === 'Put' ? ts : ts - 20;
  const isOfFamily = kind.startsWith('DeleteFamily');
  const cell = {
    table: 'd',
    row,
    family,
    qualifier: isOfFamily ? '' : qualifier,
    ts: at,
    type: kind,
    value: kind === 'Put' ? `v${id} \\x00é` : '',
  };
  const op = { id, kind: 'cell', cells: [cell] };
  say({ e: 'try', op });
  const spec = {
    DeleteColumn: { columns: [column] },
    Delete: { versions: [column] },
    DeleteFamily: { families: [family] },
    DeleteFamilyVersion: { familyVersions: [family] },
  }[kind];
  const work =
    spec === undefined
      ? table.put(row, { [column]: cell.value }, { ts: at })
      : table.delete(row, { ...spec, ts: at });
  await track(work.then((tso) => committed(id, tso)));
}

// ---- What goes on beside -------------------------------------------------------------------------------------------------

async function maintain() {
  const table = TABLES[chance(TABLES.length)];
  const { admin } = store;
  switch (chance(6)) {
    case 0:
    case 1:
      return admin.flush(isDetailed && chance(3) === 0 ? 'd' : table);
    case 2:
      return admin.compact(table);
    case 3:
      return admin.compact(table, { major: true });
    case 4: {
      const regions = await store.regions(table);
      if (regions.length < 4) return admin.split(table, rowName(1 + chance(ROWS - 1)));
      return admin.mergeRegions(table, regions[0].encodedName, regions[1].encodedName);
    }
    default:
      if (clockStepMs > 0) clock.offsetMs = chance(2 * clockStepMs) - clockStepMs;
  }
}

async function loop(work, restMs) {
  while (!isStopping) {
    await work();
    await sleep(chance(2 * restMs));
  }
}

/** A region may be splitting, or be gone. */
async function quietly(work) {
  try {
    await work();
  } catch (error) {
    if (error.name === 'InvariantError' || error.code === undefined) throw error;
    process.stderr.write(`${error.name}: ${error.message}\n`);
  }
}

if (!(await store.admin.tableExists('a'))) {
  await store.admin.createNamespace('ns');
  for (const name of ['d', 'c', 'ns:b', 'a']) {
    const splits = name === 'c' ? { SPLITS: ['r06'] } : {};
    const versions = name === 'd' ? 1000 : 5;
    await store.admin.createTable({
      name,
      families: [
        { name: 'f', VERSIONS: versions },
        { name: 'g', VERSIONS: versions },
      ],
      ...splits,
    });
  }
}
for (const op of unresolved) await resolve(op);
if ((await store.table('a').get(rowName(0))) === null) {
  const cells = TABLES.flatMap((table) =>
    Array.from({ length: ROWS }, (_, i) => ({
      table,
      row: rowName(i),
      family: 'f',
      qualifier: 'n',
      value: '100',
    })),
  );
  await interactive({ id: nextId++, kind: 'cells', cells });
}
if (options.prepare !== undefined) {
  for (const label of options.prepare) {
    await store.transactions.begin({ label });
    await store.transactions.load({ label }, 0, [
      { table: 'a', put: `z${label}`, values: { 'f:n': '0' } },
    ]);
    await store.transactions.prepare({ label });
  }
}
answer({ e: 'ready', url: server.addresses.http });

const writers = [
  loop(() => interactive(transfer()), pauseMs),
  loop(() => interactive(transfer()), pauseMs),
  loop(twoPhase, pauseMs),
  loop(twoPhase, pauseMs),
  ...(isDetailed ? [loop(detail, pauseMs)] : []),
  loop(() => quietly(maintain), options.maintainMs ?? 80),
];
const done = Promise.all(writers);
done.catch((error) => {
  process.stderr.write(`${error.stack}\n`);
  process.exit(3);
});

createInterface({ input: process.stdin }).on('line', (line) => {
  const { cmd, n } = JSON.parse(line);
  if (cmd === 'settle') {
    void Promise.allSettled([...deciding]).then(() => answer({ e: 'settled', n }));
  } else if (cmd === 'stop') {
    isStopping = true;
    void done.then(async () => {
      await server.close();
      await store.close();
      answer({ e: 'stopped' });
      await real.executor.close();
      process.exit(0);
    });
  }
});
