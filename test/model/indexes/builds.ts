/**
 * Builds of several steps, which the small tables of program.ts never need. Writers aim at the records
 * of the next step, and begin between its scan and its commit. The store dies at such times too.
 */
import assert from 'node:assert/strict';
import { verifyIndex } from '../../../src/records/index.ts';
import { Choices } from '../programs/choices.ts';
import { TestMachine, codecs, declareTable, readIndexes, resumeOrRebuild } from './library.ts';
import { DUPLICATE, codeOf } from './program.ts';

const RECORDS = 4500;
const HOUR_MS = 3_600_000;
const PLAIN = { name: 't', versions: 3, fields: { n: codecs.int } };
const keyOf = (i: number) => String(i).padStart(5, '0');

class Run {
  readonly machine: TestMachine;
  readonly r: Choices;
  readonly isUnique: boolean;
  readonly model = new Map<string, { n: number; isBrief: boolean }>();
  /** Each record is written at most once, so that a duplicate lasts. */
  readonly #used = new Set<number>();
  #pending: Promise<unknown>[] = [];
  #unacknowledged = new Map<string, { n: number; isBrief: boolean } | undefined>();
  #nextValue = RECORDS;
  db;
  table;

  constructor(seed: number) {
    this.machine = new TestMachine({ seed });
    this.r = new Choices(seed);
    this.isUnique = !this.r.oneIn(4);
  }

  async open() {
    this.db = await this.machine.open('/data', { durability: 'FSYNC_WAL' });
    this.table = await declareTable(this.db, PLAIN);
  }

  /** Every second value expires, and has an older one beneath it. */
  async load() {
    const all = Array.from({ length: RECORDS }, (_, n) => n);
    await this.table.batch(
      all.map((n) => ({ put: keyOf(n), values: { n: -1 }, options: { ts: 5 } })),
    );
    const puts = all.map((n) => {
      this.model.set(keyOf(n), { n, isBrief: n % 2 === 0 });
      return { put: keyOf(n), values: { n }, options: n % 2 === 0 ? { ttl: HOUR_MS } : {} };
    });
    await this.table.batch(puts);
    if (this.r.oneIn(2)) await this.db.admin.flush('t');
    if (this.r.oneIn(3)) await this.db.admin.split('t', keyOf(this.r.int(RECORDS)));
  }

  declare = (onProgress?) =>
    declareTable(this.db, {
      ...PLAIN,
      indexes: { byN: { on: ['n'], unique: this.isUnique } },
      onProgress,
    });

  #soon(action: () => Promise<unknown>) {
    const [turns, ticks] = [this.r.pick(0, 0, 0, 1), this.r.int(50)];
    const wait = async () => {
      if (turns > 0) await new Promise(setImmediate);
      for (let i = 0; i < ticks; i++) await Promise.resolve();
    };
    this.#pending.push(wait().then(action));
  }

  #writeNear(position: number, kinds: string[]) {
    const i = (position + this.r.int(125)) % RECORDS;
    if (this.#used.has(i)) return;
    this.#used.add(i);
    const [kind, inTransaction] = [this.r.pick(...kinds), this.r.oneIn(2)];
    // A rival is a new record that the build has passed, and wants the value of one ahead of it.
    const key = kind === 'rival' ? `!${i}` : keyOf(i);
    const n = kind === 'move' ? this.#nextValue++ : i;
    const next = kind === 'delete' ? undefined : { n, isBrief: false };
    const write = (table) => (next === undefined ? table.delete(key) : table.put(key, { n }));
    const { db, table } = this;
    const send = async () =>
      inTransaction ? db.transact(async (tx) => write(table.within(tx))) : write(table);
    this.#soon(async () => {
      const code = await codeOf(send());
      if (code === null) this.#apply(key, next);
      else if (code === DUPLICATE) assert.ok(this.isUnique && kind === 'rival');
      else this.#unacknowledged.set(key, next);
    });
  }

  #apply(key, record) {
    if (record === undefined) this.model.delete(key);
    else this.model.set(key, record);
  }

  /** Runs `build` beside writers, again after each kill, and returns null or the code of its error. */
  async disturb(build, kinds: string[]) {
    const { r, machine } = this;
    let position = 0;
    // A rebuild starts again after each kill.
    for (let killsLeft = 2; ; killsLeft--) {
      const [from, state] = [position, { isKilled: false }];
      const onProgress = ({ records }) => {
        if (state.isKilled || from + records === position) return;
        position = from + records;
        for (let left = r.pick(1, 1, 1, 3); left > 0; left--) this.#writeNear(position, kinds);
        state.isKilled = killsLeft > 0 && r.oneIn(30);
        if (state.isKilled)
          this.#soon(() => (r.oneIn(2) ? machine.kill() : machine.crash({ keepUnsynced: 0.5 })));
      };
      const code = await codeOf(build(onProgress));
      await Promise.all(this.#pending.splice(0));
      if (!state.isKilled) {
        assert.equal(this.#unacknowledged.size, 0);
        return code;
      }
      await this.open();
      for (const [key, next] of this.#unacknowledged) {
        const cell = (await this.table.raw.get(key))?.cells[0];
        const n = cell && codecs.int.decode(cell.value);
        if (n === next?.n && !cell?.tags.length) this.#apply(key, next);
      }
      this.#unacknowledged.clear();
    }
  }

  async compare() {
    const found = await (await this.declare()).index('byN').scan().toArray();
    const sorted = [...this.model].sort(([a, x], [b, y]) => x.n - y.n || (a < b ? -1 : 1));
    assert.deepEqual(
      found.map(({ row, values }) => `${row} ${values.n}`),
      sorted.map(([row, { n }]) => `${row} ${n}`),
    );
    assert.deepEqual(await verifyIndex(this.db, 't', 'byN'), {
      records: this.model.size,
      missing: 0,
      stale: 0,
    });
  }
}

/** Throws AssertionError if the index differs from the model. */
export async function runBuild(seed: number): Promise<void> {
  const run = new Run(seed);
  const { model, r } = run;
  const hasDuplicate = () =>
    run.isUnique && new Set([...model.values()].map(({ n }) => n)).size < model.size;
  await run.open();
  try {
    await run.load();
    const kinds = ['move', 'renew', 'delete'];
    const code = await run.disturb(run.declare, r.oneIn(2) ? [...kinds, 'rival', 'rival'] : kinds);
    assert.equal(code, hasDuplicate() ? DUPLICATE : null);
    if (code !== null) return;
    await run.compare();
    const saved = readIndexes(await run.db.admin.describeTable('t'));
    const rebuild = (onProgress) => resumeOrRebuild(run.db, 't', saved, onProgress);
    if (r.oneIn(2)) assert.equal(await run.disturb(rebuild, [...kinds, 'rival']), null);
    assert.ok(!hasDuplicate());
    run.machine.clock.advance(2 * HOUR_MS);
    for (const [key, { isBrief }] of model) if (isBrief) model.delete(key);
    await run.compare();
  } finally {
    await run.db.close();
  }
}
