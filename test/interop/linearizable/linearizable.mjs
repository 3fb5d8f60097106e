// npm run suite -- linearizable [--ops N]: clients work on a few rows of a store on the disk while it flushes, compacts and splits;
// porcupine (test/interop/linearizable/porcupine, needs Go) looks for an order of each row's operations that explains all their answers.
import { deepStrictEqual } from 'node:assert';
import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { open } from '../../../dist/bundle/library.js';

const { values } = parseArgs({ options: { ops: { type: 'string', default: '20000' } } });
const CLIENTS = 8;
const ROWS = ['a', 'b', 'c', 'd'];
const COLUMN = 'f:q';

const dir = mkdtempSync(path.join(tmpdir(), 'cellar-linearizable-'));
const connection = await open(path.join(dir, 'store'));
await connection.admin.createTable({ name: 't', families: ['f'] });
const table = connection.table('t');
for (const row of ROWS) await table.put(row, { [COLUMN]: 0n });

const numberOf = (result) => Number(Buffer.from(result.value(COLUMN)).readBigInt64BE());
const cellOf = (value) => ({ [COLUMN]: BigInt(value) });

/** Each gives what it found out and what it wrote. Nobody else writes `fresh`. */
const OPERATIONS = {
  async get(row) {
    return { was: numberOf(await table.get(row)) };
  },
  async put(row, fresh) {
    await table.put(row, cellOf(fresh));
    return { wrote: fresh };
  },
  async increment(row) {
    const sum = numberOf((await table.increment(row, { [COLUMN]: 1 })).result);
    return { was: sum - 1, wrote: sum };
  },
  async checkAndPut(row, fresh) {
    const seen = numberOf(await table.get(row));
    const { processed } = await table.checkAndMutate(
      row,
      { column: COLUMN, value: BigInt(seen) },
      { put: row, values: cellOf(fresh) },
    );
    return processed ? { was: seen, wrote: fresh } : { wasNot: seen };
  },
  async interactive(row, fresh) {
    const swap = async (tx) => {
      const was = numberOf(await tx.table('t').get(row));
      tx.table('t').put(row, cellOf(fresh));
      return { was, wrote: fresh };
    };
    return (await connection.transact(swap)).value;
  },
  async twoPhase(row, fresh) {
    const txn = connection.transaction({ label: `swap-${fresh}`, isolation: 'snapshot' });
    await txn.begin();
    const was = numberOf(await txn.get('t', row));
    await txn.load([{ put: row, values: cellOf(fresh) }], { table: 't' });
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

const histories = ROWS.map(() => []);
let left = Number(values.ops);
let tick = 0;

async function client() {
  const kinds = Object.keys(OPERATIONS);
  while (left-- > 0) {
    const at = randomInt(ROWS.length);
    const kind = kinds[randomInt(kinds.length)];
    const call = ++tick;
    const outcome = await OPERATIONS[kind](ROWS[at], 1000 * call);
    histories[at].push({ kind, call, return: ++tick, ...outcome });
  }
}

async function meddle() {
  const cuts = ROWS.slice(1);
  while (left > 0) {
    await connection.admin.flush('t');
    await connection.admin.compact('t', { major: true });
    if (cuts.length > 0) await connection.admin.split('t', cuts.pop());
  }
}

await Promise.all([meddle(), ...Array.from({ length: CLIENTS }, client)]);
await connection.close();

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
console.log(
  `${values.ops} operations on ${ROWS.length} rows are linearizable; a stale read is refused`,
);
