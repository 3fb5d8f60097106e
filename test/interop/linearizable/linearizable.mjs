// npm run suite -- linearizable [--ops N]: clients work on a few rows of a store on the disk while it flushes, compacts and splits;
// porcupine (test/interop/linearizable/porcupine, needs Go) looks for an order of each row's operations that explains all their answers.
// With --shared, each client has its own connection to a shared folder and reads locally, and the holder is another process that is killed.
// Two more processes then make local transactions for the clients.
import { deepStrictEqual, ok } from 'node:assert';
import { execFileSync, fork, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { open, openShared } from '../../../dist/bundle/library.js';

const { values } = parseArgs({
  options: {
    ops: { type: 'string', default: '20000' },
    shared: { type: 'boolean', default: false },
  },
});
const CLIENTS = 8;
const ROWS = ['a', 'b', 'c', 'd'];
const COLUMN = 'f:q';

const dir = mkdtempSync(path.join(tmpdir(), 'cellar-linearizable-'));
const folder = path.join(dir, 'store');
/** A large two-phase commit is staged in files. */
const STAGING = { transactions: { txn_spill_bytes: 4096 }, logSegmentBytes: 65_536 };
const HOLDER = `require(process.argv[1]).openShared(process.argv[2], ${JSON.stringify(STAGING)}).then(() => console.log(), console.error);
  process.stdin.on('end', () => process.exit()).resume();`;
const LIBRARY = path.join(import.meta.dirname, '../../../dist/bundle/library.cjs');
let connections = [];
let holder = null;
let holders = 0;
let localReads = 0;
let localTransactions = 0;
let helpers = [];

/** Starts a process of `helper.mjs`. Its `call` makes a transaction there, and returns its value. */
async function startHelper() {
  const words = [folder, JSON.stringify(STAGING)];
  const child = fork(path.join(import.meta.dirname, 'helper.mjs'), words);
  await once(child, 'message');
  const pending = new Map();
  let count = 0;
  child.on('message', ({ id, value }) => pending.get(id)(value));
  child.on('exit', (status) => ok(status === 0, 'a helper has failed'));
  const call = (kind, row) =>
    new Promise((resolve) => {
      pending.set(++count, resolve);
      child.send({ id: count, kind, row });
    });
  return { child, call };
}

async function closeAll() {
  for (const { child, call } of helpers.splice(0)) {
    localTransactions += await call('close');
    child.disconnect();
    await once(child, 'exit');
  }
  for (const db of new Set(connections)) {
    await db.close();
    localReads += db.localReadCount ?? 0;
    localTransactions += db.localTransactionCount ?? 0;
  }
}

/** Gives the folder to a new process, and each client a new connection. No call may be running. */
async function startHolder() {
  await closeAll();
  holders++;
  holder = spawn(process.execPath, ['-e', HOLDER, LIBRARY, folder], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  await once(holder.stdout, 'data');
  const join = () => openShared(folder, { ...STAGING, localReads: 'eager' });
  connections = await Promise.all(Array.from({ length: CLIENTS + 1 }, join));
  helpers = await Promise.all([startHelper(), startHelper()]);
}

if (values.shared) await startHolder();
else connections = Array(CLIENTS + 1).fill(await open(folder));
await connections[0].admin.createTable({ name: 't', families: ['f'] });
for (const row of ROWS) await connections[0].table('t').put(row, { [COLUMN]: 0n });

const numberOf = (result) => Number(Buffer.from(result.value(COLUMN)).readBigInt64BE());
const cellOf = (value) => ({ [COLUMN]: BigInt(value) });

/** Each gives what it found out and what it wrote. Nobody else writes `fresh`. */
const OPERATIONS = {
  async get({ table }, row) {
    return { was: numberOf(await table.get(row)) };
  },
  async scan({ table }, row) {
    return { was: numberOf((await table.scan({ start: row, limit: 1 }).toArray())[0]) };
  },
  async getMany({ table }, row) {
    return { was: numberOf((await table.getMany(ROWS))[ROWS.indexOf(row)]) };
  },
  async put({ table }, row, fresh) {
    await table.put(row, cellOf(fresh));
    return { wrote: fresh };
  },
  async increment({ table }, row) {
    const sum = numberOf((await table.increment(row, { [COLUMN]: 1 })).result);
    return { was: sum - 1, wrote: sum };
  },
  async checkAndPut({ table }, row, fresh) {
    const seen = numberOf(await table.get(row));
    const { processed } = await table.checkAndMutate(
      row,
      { column: COLUMN, value: BigInt(seen) },
      { put: row, values: cellOf(fresh) },
    );
    return processed ? { was: seen, wrote: fresh } : { wasNot: seen };
  },
  async interactive({ connection }, row, fresh) {
    const swap = async (tx) => {
      const was = numberOf(await tx.table('t').get(row));
      tx.table('t').put(row, cellOf(fresh));
      return { was, wrote: fresh };
    };
    return (await connection.transact(swap)).value;
  },
  async twoPhase({ connection }, row, fresh) {
    const txn = connection.transaction({ label: `swap-${fresh}`, isolation: 'snapshot' });
    await txn.begin();
    const was = numberOf(await txn.get('t', row));
    const padding = values.shared && randomInt(20) === 0 ? { 'f:padding': 'x'.repeat(5000) } : {};
    await txn.load([{ put: row, values: { ...cellOf(fresh), ...padding } }], { table: 't' });
    try {
      await txn.prepare();
    } catch (error) {
      if (error.code === 'TXN_CONFLICT') return { was };
      throw error;
    }
    await txn.commit();
    return { was, wrote: fresh };
  },
};

if (values.shared) {
  for (const kind of ['addInTx', 'readInTx'])
    OPERATIONS[kind] = (_, row) => helpers[randomInt(helpers.length)].call(kind, row);
}

const histories = ROWS.map(() => []);
let left = Number(values.ops);
let tick = 0;

/** The kinds that clients may begin, and the operations that are running. */
let kinds = Object.keys(OPERATIONS);
const running = new Map();

/** Runs `work` when only operations of the kinds in `allowed` are left. */
async function whileOnly(allowed, work) {
  kinds = allowed;
  while ([...running.values()].some((kind) => !allowed.includes(kind))) await sleep(1);
  await work();
  kinds = Object.keys(OPERATIONS);
}

async function client(_, index) {
  while (left-- > 0) {
    while (kinds.length === 0) await sleep(1);
    const connection = connections[index];
    const at = randomInt(ROWS.length);
    const kind = kinds[randomInt(kinds.length)];
    const call = ++tick;
    running.set(index, kind);
    const outcome = await OPERATIONS[kind](
      { connection, table: connection.table('t') },
      ROWS[at],
      1000 * call,
    );
    running.delete(index);
    histories[at].push({ kind, call, return: ++tick, ...outcome });
  }
}

async function meddle() {
  const cuts = ROWS.slice(1);
  for (let round = 1; left > 0; round++) {
    const { admin } = connections[CLIENTS];
    await admin.flush('t');
    await admin.compact('t', { major: true });
    if (cuts.length > 0) await admin.split('t', cuts.pop());
    if (!values.shared) continue;
    await sleep(100);
    await admin.modifyFamily('t', { name: 'f', TTL: round % 2 ? 86_400 : 2_147_483_647 });
    await sleep(100);
    if (round % 4 === 0) await whileOnly([], startHolder);
    // A kill aborts the two-phase transactions that are open. One of the clients takes over.
    else if (round % 4 === 3)
      await whileOnly(
        kinds.filter((kind) => kind !== 'twoPhase'),
        killHolder,
      );
  }
}

async function killHolder() {
  if (holder?.kill('SIGKILL')) await once(holder, 'exit');
  holder = null;
  await connections[CLIENTS].tso();
}

await Promise.all([meddle(), ...Array.from({ length: CLIENTS }, client)]);
await killHolder();
await closeAll();

// The judge is tried, too: behind everything somebody reads the first value.
const stale = [...histories[0], { call: ++tick, return: ++tick, was: 0 }];
const input = [...histories, stale].map((history) => JSON.stringify(history)).join('\n');
writeFileSync(path.join(dir, 'histories.jsonl'), input);
const cwd = path.join(import.meta.dirname, 'porcupine');
const verdicts = execFileSync('go', ['run', '.'], { cwd, input, encoding: 'utf8' })
  .trim()
  .split('\n');
deepStrictEqual(
  verdicts,
  [...ROWS.map(() => 'Ok'), 'Illegal'],
  `${verdicts}: the histories are in ${dir}`,
);
rmSync(dir, { recursive: true });
if (values.shared) {
  console.log(`${localReads} reads were local, under ${holders} holders that were killed`);
  console.log(`${localTransactions} transactions were local`);
  ok(localTransactions > Number(values.ops) / 20, 'too few transactions were local');
  ok(localReads > Number(values.ops) / 8, 'too few reads were local');
}
console.log(
  `${values.ops} operations on ${ROWS.length} rows are linearizable; a stale read is refused`,
);
