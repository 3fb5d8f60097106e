/** Two-phase transactions on a program's table, with other work and kills between their operations. */
import { isShared } from '../programs/sites.ts';
import assert from 'node:assert/strict';
import { INDEXES, VALUES, fieldsOf } from './declarations.ts';
import { ALL_ROWS } from './model.ts';
import { ROWS, codeOf, type Program } from './program.ts';
import { batch, burst, expire, kill, retime, toggle, transact } from './program_steps.ts';
import { compareAll } from './reads.ts';
import { flush, rebuild, region } from './tool_steps.ts';

const FIELDS = ['a', 'b', 'c', 'n', 'on', 'note'];
/** Each covers some indexes wholly, so that most transactions are within the rule. */
const GROUPS = [['a', 'b'], ['n', 'on'], ['n', 'on', 'note'], ['note']];
const MEANWHILE = [burst, burst, batch, transact, expire, flush, region, rebuild, retime];

/** Returns puts and deletes of few rows, so that they meet. */
function chooseWrites(p: Program) {
  const { r } = p;
  const rows = r.list(4, () => r.pick(...ROWS));
  const unique = p.indexes.filter((name) => INDEXES[name].unique).flatMap(fieldsOf);
  const isCareful = !r.oneIn(4);
  const isWhole = (group) => !p.indexes.includes('byThree') || group.includes('a') || group[2];
  const allowed = GROUPS.filter(
    (group) => isWhole(group) && !group.some((field) => unique.includes(field)),
  );
  const writes = r.list(6, () => {
    const base = { row: r.pick(...rows), shape: ALL_ROWS };
    // The rule of one deadline leaves out untyped writes of fields.
    if (p.model.isWhole || r.oneIn(6)) return { ...base, kind: 'delete' };
    if (r.oneIn(6)) return { ...base, kind: 'remove', remove: [r.pick(...FIELDS)] };
    const fields = isCareful ? r.pick(...allowed) : r.list(3, () => r.pick(...FIELDS));
    // A record often keeps its values, while another writer moves it away and back.
    const kept = r.oneIn(3) ? p.model.rows.get(base.row)?.values : undefined;
    const values = Object.fromEntries(
      fields.map((field) => [field, kept?.[field]?.value ?? r.pick(...VALUES[field])]),
    );
    const put = { ...base, kind: 'put', values, ttl: p.pickWriteTtl() };
    // A later field goes, and the others are put or left alone.
    if (r.oneIn(4)) {
      const removal = { ...base, kind: 'remove', remove: [r.pick('b', 'on', 'note')] };
      return r.oneIn(2) ? removal : [put, removal];
    }
    // A field that is deleted and then put counts as put.
    return kept && !put.ttl ? [{ ...base, kind: 'remove', remove: [fields[0]] }, put] : put;
  });
  return writes.flat();
}

function toOperation(p: Program, { kind, row, values, remove, ttl }) {
  const { codecs } = p.setting.library;
  const table = p.name;
  if (kind === 'delete') return { table, delete: row };
  if (kind === 'remove') return { table, delete: row, spec: { columns: [`d:${remove[0]}`] } };
  const others = { b: codecs.int, c: codecs.double, n: codecs.long, on: codecs.boolean };
  const cells = Object.entries(values).map(([field, value]) => [
    `d:${field}`,
    (others[field] ?? codecs.text).encode(value),
  ]);
  return { table, put: row, values: Object.fromEntries(cells), ...(ttl && { options: { ttl } }) };
}

/** Returns each record and index for which the writes break the rule of indexes.md. */
function breaches(p: Program, writes): string[] {
  return [...new Set<string>(writes.map(({ row }) => row))].flatMap((row) => {
    const last = {};
    for (const { kind, values, remove = FIELDS } of writes.filter((one) => one.row === row))
      for (const field of kind === 'put' ? Object.keys(values) : remove)
        last[field] = kind === 'put' ? 'put' : 'deleted';
    const breaks = (name) => {
      const own = fieldsOf(name).map((field) => last[field]);
      if (own.includes('deleted') || !own.includes('put')) return false;
      return INDEXES[name].unique === true || own.includes(undefined);
    };
    return p.indexes.filter(breaks).map((name) => `record '${row}' into index ${name}:`);
  });
}

const stateOf = (p: Program, label: string) =>
  p.db.transactions.status({ label }).then(
    ({ state }) => state,
    (error) => (error.code === 'TXN_NOT_FOUND' ? 'ABORTED' : assert.ifError(error)),
  );

/** Kills the store while `call` is under way, or after it. Returns whether it was acknowledged. */
async function killAmid(p: Program, call: Promise<unknown>) {
  const outcome = { isDone: false, isAcknowledged: false };
  const ended = call
    .then(() => (outcome.isAcknowledged = true))
    .catch(() => null)
    .finally(() => (outcome.isDone = true));
  const turns = p.r.int(2 ** p.r.int(12));
  for (let turn = 0; turn < turns && !outcome.isDone; turn++)
    await (turn % 16 === 15 ? new Promise(setImmediate) : null);
  const { isAcknowledged } = outcome;
  await p.setting.site.kill();
  await ended;
  return isAcknowledged;
}

/** Begins, loads and prepares a transaction. Returns null if it was refused or lost. */
async function prepare(p: Program, mayToggle: boolean) {
  const { r } = p;
  const label = `${p.name}-${p.log.length}`;
  const writes = chooseWrites(p);
  p.log.push(`(prepare ${writes.map(({ kind, row }) => `${kind} ${row}`).join(' ')})`);
  const txn = p.db.transaction({ label });
  await txn.begin();
  const cut = r.int(writes.length);
  for (const part of [writes.slice(0, cut), writes.slice(cut)].filter((one) => one.length > 0))
    await txn.load(part.map((one) => toOperation(p, one)));
  if (mayToggle && r.oneIn(4)) await toggle(p);
  const refusals = breaches(p, writes);
  if (r.oneIn(12)) {
    const isAcknowledged = await (r.oneIn(4) ? p.setting.site.kill() : killAmid(p, txn.prepare()));
    await p.attach();
    const state = await stateOf(p, label);
    if (state === 'PREPARED') assert.deepEqual(refusals, []);
    else assert.ok(state === 'ABORTED' && !isAcknowledged, `${label} is ${state}`);
    return state === 'PREPARED' ? { label, writes } : null;
  }
  let refusal;
  const preparing = () => txn.prepare().catch((error) => (refusal = error));
  await (r.oneIn(2) ? burst(p, preparing) : preparing());
  assert.equal(refusal?.code, refusals.length === 0 ? undefined : 'BAD_REQUEST', refusal?.stack);
  if (refusal === undefined) return { label, writes };
  assert.ok(
    refusals.some((one) => refusal.message.includes(one)),
    refusal.message,
  );
  await txn.rollback();
  return null;
}

/** Goes on in a restored backup or a fork, which has the prepared transactions too. */
async function restore(p: Program) {
  if (p.hasCopied || isShared(p.setting.way)) return;
  p.hasCopied = true;
  const goOn = await p.setting.site.copy(p.r.pick('backup', 'fork'), p.name);
  await goOn();
  p.past = [];
  await p.attach();
}

async function decide(p: Program, { label, writes }) {
  const { r } = p;
  if (r.oneIn(8)) return p.db.transactions.rollback({ label });
  p.log.push('(commit)');
  const commit = () => p.db.transactions.commit({ label });
  const apply = () => writes.forEach((one) => p.model.apply(one));
  if (!r.oneIn(12)) {
    assert.equal(await codeOf(commit()), null, 'a prepared transaction always commits');
    return apply();
  }
  const isAcknowledged = await killAmid(p, commit());
  const state = await stateOf(p, label);
  assert.ok(state === 'COMMITTED' || (state === 'PREPARED' && !isAcknowledged), state);
  if (state === 'COMMITTED') apply();
  await p.attach();
  await compareAll(p);
  assert.equal((await commit()).already, state === 'COMMITTED');
  if (state === 'PREPARED') apply();
}

/** One or two transactions are prepared, wait while the program goes on, and are decided in any order. */
export async function twoPhase(p: Program) {
  const { r } = p;
  const first = await prepare(p, true);
  const all = [first, r.oneIn(3) ? await prepare(p, first === null) : null].filter(Boolean);
  for (const one of r.oneIn(2) ? all : all.toReversed()) {
    await compareAll(p);
    for (let count = r.int(3); count > 0; count--) {
      const step = r.oneIn(12) ? r.pick(kill, restore) : r.pick(...MEANWHILE);
      p.log.push(`(${step.name})`);
      await step(p);
    }
    await decide(p, one);
    await compareAll(p);
  }
  // Random steps seldom let a value expire before it is written again.
  if (r.oneIn(3)) await expire(p).then(() => compareAll(p));
}
