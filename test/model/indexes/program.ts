/**
 * A generated program on an indexed table. Its steps are chosen as it runs, and every read through an
 * index is compared with model.ts. The clock is frozen, and leaps when values are to expire.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Choices } from '../programs/choices.ts';
import { frozenMs, setFrozenMs } from '../programs/clock.ts';
import { SITES } from '../programs/sites.ts';
import { INDEXES, Model, VALUES, fieldsOf } from './model.ts';

const STEPS = 10;
const TTL_MS = 2000;
const ROWS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'ÿ'];
const NAMES = Object.keys(INDEXES);
const DUPLICATE = 'DuplicateValueException';
/** Opening a store takes longer than a program, so several programs share one. */
const PROGRAMS_A_STORE = 25;

const plain = (records) => records.map(({ row, values }) => ({ row, values }));
/**
 * A write that is repeated after a lost response reports its refusal as the cause of an unknown
 * outcome. The model takes it for that refusal, so the next comparison fails if it was applied.
 */
const refusalIn = (error) =>
  error.code === 'OutcomeUnknownException' && error.cause?.code === DUPLICATE
    ? DUPLICATE
    : error.code;

const codeOf = (promise) =>
  Promise.resolve(promise).then(
    () => null,
    (error) => refusalIn(error) ?? assert.ifError(error),
  );

export class IndexRunner {
  #store: { site; folder: string; programs: number } | null = null;
  readonly #setting;

  constructor(way, library, holder) {
    this.#setting = { way, library, holder };
  }

  /** Throws an AssertionError if a result differs from the model's. */
  async run(seed: number) {
    const { way, library, holder } = this.#setting;
    if (this.#store === null) {
      const folder = mkdtempSync(path.join(tmpdir(), 'cellar-indexes-'));
      const isShared = way === 'openShared';
      const options = {
        durability: isShared ? 'SYNC_WAL' : 'FSYNC_WAL',
        logSegmentBytes: 256 * 1024,
      };
      const machine = isShared ? null : new library.TestMachine();
      const site = new SITES[way]({
        library,
        holder,
        folder: path.join(folder, 'db'),
        options,
        machine,
      });
      this.#store = { site, folder, programs: 0 };
      await site.open();
    }
    const program = new Program(seed, this.#store.site, library, way);
    let isSpent = true;
    try {
      await program.run();
      isSpent = program.hasCopied || ++this.#store.programs === PROGRAMS_A_STORE;
    } catch (error) {
      (error as Error).message += `\nseed ${seed} on ${way}, after: ${program.log.join(', ')}`;
      throw error;
    } finally {
      if (isSpent) await this.close();
    }
  }

  async close() {
    const store = this.#store;
    this.#store = null;
    await store?.site.close().catch(() => undefined);
    if (store !== null) rmSync(store.folder, { recursive: true, force: true });
  }
}

class Program {
  readonly log: string[] = [];
  hasCopied = false;
  #model = new Model();
  /** The indexes that exist. */
  #indexes: string[];
  /** One for each connection. The last never learns of indexes that are added later. */
  #handles;
  #reader;
  readonly #name;
  readonly #r: Choices;
  readonly #site;
  readonly #library;
  readonly #way;
  readonly #versions;

  constructor(seed, site, library, way) {
    const r = (this.#r = new Choices(seed));
    this.#name = `t${seed}`;
    this.#site = site;
    this.#library = library;
    this.#way = way;
    this.#versions = r.pick(1, 3);
    this.#indexes = NAMES.filter(() => r.oneIn(2));
  }

  get #db() {
    return this.#site.connections[0];
  }

  #declare(db, names) {
    const { codecs, declareTable } = this.#library;
    const { text, int, double, long, boolean } = codecs;
    return declareTable(db, {
      name: this.#name,
      versions: this.#versions,
      fields: { a: text, b: int, c: double, n: long, on: boolean, note: text },
      indexes: Object.fromEntries(names.map((name) => [name, INDEXES[name]])),
    });
  }

  async #attach() {
    this.#reader = await this.#declare(this.#db, this.#indexes);
    this.#handles = [this.#reader, await this.#declare(this.#site.connections.at(-1), [])];
  }

  async run() {
    const r = this.#r;
    await this.#attach();
    for (let step = 0; step < STEPS; step++) {
      const name = r.oneIn(12)
        ? r.pick(
            'expire',
            'expire',
            'kill',
            'crash',
            'snapshot',
            'snapshot',
            'region',
            'region',
            'copy',
          )
        : r.pick(
            'write',
            'write',
            'burst',
            'burst',
            'transact',
            'transact',
            'pin',
            'toggle',
            'range',
            'bypass',
          );
      this.log.push(name);
      await this[name]();
      await this.#compare(this.#reader, this.#model);
    }
    await this.#compareAll();
    await this.#db.admin.disableTable(this.#name);
    await this.#db.admin.dropTable(this.#name);
  }

  #operation(rows = ROWS) {
    const r = this.#r;
    const kind = r.pick('put', 'put', 'put', 'update', 'replace', 'delete', 'increment', 'remove');
    const row = r.pick(...rows);
    if (kind === 'delete') return { kind, row };
    if (kind === 'increment') return { kind, row, values: { n: r.pick(-1n, 1n) } };
    const fields = Object.keys(VALUES);
    if (kind === 'remove') return { kind, row, remove: [r.pick(...fields)] };
    // Only an indexed field loses its older versions to a value that expires. A counter that
    // expires would pass its TTL on to sums that have earlier versions.
    const indexed = this.#indexes.flatMap(fieldsOf);
    const ttl = r.oneIn(3) && !this.#isToggling ? TTL_MS : undefined;
    const mayExpire = (field) => field !== 'n' && (kind === 'replace' || indexed.includes(field));
    const allowed = fields.filter((field) => ttl === undefined || mayExpire(field));
    if (allowed.length === 0) return this.#operation(rows);
    const values = Object.fromEntries(
      r.list(6, () => r.pick(...allowed)).map((field) => [field, r.pick(...VALUES[field])]),
    );
    const remove = kind === 'update' ? fields.filter((one) => !(one in values) && r.oneIn(5)) : [];
    return { kind, row, values, remove, ttl };
  }

  #isToggling = false;

  #send(table, { kind, row, values, remove, ttl }) {
    const options = ttl === undefined ? undefined : { ttl };
    if (kind === 'delete') return table.delete(row);
    if (kind === 'remove') return table.delete(row, { columns: remove });
    return table[kind](row, values, kind === 'update' ? { ...options, remove } : options);
  }

  /** Returns the error that a model must have caused, or null. */
  #refusalOf(model) {
    return this.#indexes.some((name) => model.hasDuplicate(name)) ? DUPLICATE : null;
  }

  async write() {
    const operation = this.#operation();
    const next = this.#model.copy();
    const expected = next.apply(operation) ? this.#refusalOf(next) : 'RecordNotFoundException';
    assert.equal(await codeOf(this.#send(this.#r.pick(...this.#handles), operation)), expected);
    if (expected === null) this.#model = next;
  }

  /** Each connection has rows of its own, so only the winner of a unique value is left open. */
  async burst(meanwhile: () => Promise<unknown> = async () => undefined, mayLoseReplies = false) {
    const r = this.#r;
    const hot = r.oneIn(3);
    const calls = this.#handles.flatMap((table, i) => {
      const rows = ROWS.filter((_, at) => at % 2 === i).slice(0, hot ? 1 : undefined);
      let operations = r.list(12, () => this.#operation(rows));
      // After a later write of its row, a refusal that was lost comes back as another error.
      if (mayLoseReplies)
        operations = [...new Map(operations.map((one) => [one.row, one])).values()];
      if (r.oneIn(2)) return operations.map((one) => [one, codeOf(this.#send(table, one))]);
      const outcomes = table.batch(operations.map(toBatched));
      return operations.map((one, at) => [
        one,
        outcomes.then((all) =>
          all[at].ok ? null : (all[at].error.code ?? assert.ifError(all[at].error)),
        ),
      ]);
    });
    const [codes] = await Promise.all([Promise.all(calls.map(([, code]) => code)), meanwhile()]);
    for (const [i, [operation]] of calls.entries()) {
      const mayRefuse = this.#isToggling || this.#indexes.some((name) => INDEXES[name].unique);
      if (codes[i] === DUPLICATE && mayRefuse) continue;
      assert.equal(codes[i], this.#model.apply(operation) ? null : 'RecordNotFoundException');
    }
  }

  async transact() {
    const r = this.#r;
    const steps = r.list(5, () => [this.#operation(), this.#query(), r.oneIn(2)]);
    let next;
    const work = async (tx) => {
      const table = this.#reader.within(tx);
      next = this.#model.copy();
      const reads = [];
      for (const [operation, read, isAwaited] of steps) {
        if (!next.apply(operation)) continue;
        const done = this.#send(table, operation);
        if (isAwaited) await done;
        // A duplicate is refused at the commit. Until then, its order in the index is open.
        if (read === null || next.hasDuplicate(read.name)) continue;
        const expected = next.select(read.name, read.query);
        reads.push([table.index(read.name).scan(read.query).toArray(), expected]);
      }
      for (const [found, expected] of reads) assert.deepEqual(plain(await found), expected);
    };
    const outcome = await this.#db.transact(work).then(
      () => null,
      (error) => error,
    );
    if (outcome !== null && outcome.code !== DUPLICATE) throw outcome;
    assert.equal(outcome?.code ?? null, this.#refusalOf(next));
    if (outcome === null) this.#model = next;
  }

  async pin() {
    const [pin, then] = [await this.#db.snapshot(), this.#model.copy()];
    await this.burst();
    if (this.#r.oneIn(4)) await this.#db.admin.flush(this.#name);
    await this.#compare(this.#reader.within(pin), then);
    await this.#compare(this.#reader, then, { asOf: pin.tso });
    await pin.release();
  }

  /** Adds or drops an index while both connections write. */
  async toggle() {
    const name = this.#r.pick(...NAMES);
    const isDrop = this.#indexes.includes(name);
    const others = this.#indexes.filter((one) => one !== name);
    const before = await this.#db.tso();
    let code;
    this.#isToggling = true;
    await this.burst(async () => {
      code = await codeOf(isDrop ? this.#reader.dropIndex(name) : this.#declare(this.#db, [name]));
    });
    this.#isToggling = false;
    assert.ok(code === null || (code === DUPLICATE && INDEXES[name].unique), code);
    const isThere = !isDrop && code === null;
    const old = this.#reader;
    this.#indexes = isThere ? [...others, name] : others;
    this.#handles[0] = this.#reader = await this.#declare(this.#db, this.#indexes);
    if (!isDrop && !isThere) return;
    const read = isDrop
      ? old.index(name).count()
      : this.#reader.index(name).count({ asOf: before });
    assert.equal(await codeOf(read), 'IndexNotReadyException');
  }

  async range() {
    const [start, stop] = [this.#r.pick('a', 'c', 'e'), this.#r.pick('f', 'h', 'z')];
    const isAll = this.#r.oneIn(4);
    const gone = this.#model.records().filter(({ row }) => isAll || (row >= start && row < stop));
    const count = await this.#r
      .pick(...this.#handles)
      .deleteRange(isAll ? { all: true } : { start, stop });
    assert.equal(count, gone.length);
    for (const { row } of gone) this.#model.apply({ kind: 'delete', row });
  }

  /** Writes without the types: the store must keep its indexes, or refuse. */
  async bypass() {
    const r = this.#r;
    const [row, a] = [r.pick(...ROWS), r.pick(...VALUES.a)];
    const raw = this.#handles[1].raw;
    const load = async () => {
      const tx = this.#db.transaction({ label: `${this.#name}-${this.log.length}` });
      await tx.begin();
      try {
        await tx.load([{ table: this.#name, put: row, values: { 'd:a': a } }]);
        await tx.prepare();
        await tx.commit();
      } catch (error) {
        await tx.rollback();
        throw error;
      }
    };
    const isLoad = r.oneIn(2);
    const code = await codeOf(isLoad ? load() : raw.put(row, { 'd:a': a }));
    const next = this.#model.copy();
    next.apply({ kind: 'put', row, values: { a } });
    if (code === null) this.#model = next;
    else
      assert.equal(
        code,
        isLoad && this.#indexes.length > 0 ? 'DoNotRetryIOException' : this.#refusalOf(next),
      );
  }

  async expire() {
    // The store's time may be some milliseconds ahead of the frozen clock.
    setFrozenMs(frozenMs()! + 2 * TTL_MS);
    if (this.#way === 'openShared') await this.#site.reopen().then(() => this.#attach());
    this.#model.expire();
  }

  /** Kills the store amid writes whose outcome stays unknown, so the model learns the table's rows. */
  async kill() {
    const r = this.#r;
    await this.expire();
    this.#isToggling = true;
    const options = r.oneIn(2) ? { durability: 'SKIP_WAL' } : {};
    const writes = r.list(20, () => this.#operation()).filter(({ kind }) => kind === 'put');
    this.#isToggling = false;
    const calls = writes.map(({ row, values }) =>
      this.#reader.put(row, values, options).catch(() => null),
    );
    await calls[r.int(calls.length + 1)];
    if (r.oneIn(2)) void this.#db.admin.flush(this.#name).catch(() => null);
    await this.#site.kill();
    await this.#attach();
    this.#model = new Model();
    for await (const { row, values } of this.#reader.scan())
      this.#model.apply({ kind: 'put', row, values });
    await this.#compareAll();
  }

  crash() {
    const site = this.#site;
    return this.burst(async () => (this.#r.oneIn(2) ? site.crash() : undefined), true).then(
      async () => {
        // After a takeover this process holds the folder. Another process is to hold it again.
        if (this.#way === 'openShared') await site.reopen().then(() => this.#attach());
      },
    );
  }

  async snapshot() {
    const { admin } = this.#db;
    const [name, kept] = [this.#name, this.#model.copy()];
    await admin.snapshot(name, name);
    await this.burst();
    await admin.disableTable(name);
    const how = this.#r.pick('restore', 'clone', 'truncate');
    if (how === 'clone') await admin.dropTable(name).then(() => admin.cloneSnapshot(name, name));
    else await (how === 'restore' ? admin.restoreSnapshot(name) : admin.truncateTable(name));
    if (!(await admin.isEnabled(name))) await admin.enableTable(name);
    await admin.deleteSnapshot(name);
    this.#model = how === 'truncate' ? new Model() : kept;
  }

  async region() {
    const { admin } = this.#db;
    const at = this.#r.pick(Buffer.from('d'), Buffer.of(0xff), Buffer.of(0xff, this.#r.int(256)));
    const isTaken = (await this.#db.regions(this.#name)).some(({ startKey }) =>
      at.equals(startKey),
    );
    await this.burst(async () => {
      if (!isTaken) await admin.split(this.#name, at);
      await admin.flush(this.#name);
      await admin.compact(this.#name, { major: true });
    });
  }

  async copy() {
    if (this.hasCopied || this.#way === 'openShared') return;
    this.hasCopied = true;
    const kept = this.#model.copy();
    const goOn = await this.#site.copy(this.#r.pick('backup', 'fork', 'overwrite'), this.#name);
    await this.burst();
    await goOn();
    await this.#attach();
    this.#model = kept;
  }

  #query() {
    const r = this.#r;
    if (this.#indexes.length === 0) return null;
    const name = r.pick(...this.#indexes);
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
      where: { note: 'x' },
      select: ['note'],
    });
    return { name, query };
  }

  async #compare(table, model, more = {}) {
    const r = this.#r;
    const read = this.#query();
    if (read === null) return;
    const { name, query } = read;
    const index = table.index(name);
    const { limit, select, ...range } = query;
    const how = r.pick('scan', 'scan', 'count', 'get', 'page');
    if (how === 'scan')
      return assert.deepEqual(
        plain(await index.scan({ ...query, ...more }).toArray()),
        model.select(name, query),
      );
    const all = model.select(name, range);
    if (how === 'count') return assert.equal(await index.count({ ...range, ...more }), all.length);
    if (how === 'get') {
      const some = r.pick(undefined, ...model.sorted(name))?.values;
      const prefix = fieldsOf(name).map((field) => some?.[field] ?? r.pick(...VALUES[field]));
      const found = await index.get(prefix, { select, ...more });
      return assert.deepEqual(
        plain(found ? [found] : []),
        model.select(name, { prefix, select, limit: 1 }),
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

  async #compareAll() {
    const model = this.#model;
    assert.deepEqual(plain(await this.#reader.scan().toArray()), model.records());
    assert.equal(await this.#reader.raw.count(), model.records().length);
    assert.equal(this.#refusalOf(model), null);
    for (const name of this.#indexes)
      assert.deepEqual(
        plain(await this.#reader.index(name).scan().toArray()),
        model.select(name, {}),
      );
  }
}

function toBatched({ kind, row, values, remove, ttl }) {
  const options = ttl === undefined ? undefined : { ttl };
  if (kind === 'delete') return { delete: row };
  if (kind === 'remove') return { delete: row, spec: { columns: remove } };
  if (kind === 'increment') return { increment: row, amounts: values };
  return { [kind]: row, values, options: kind === 'update' ? { ...options, remove } : options };
}
