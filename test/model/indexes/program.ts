/**
 * A generated program on a declared table: two processes, each with a version of the declaration, and
 * the model of what they have written. The clock is frozen, and leaps when values are to expire.
 */
import assert from 'node:assert/strict';
import { Choices } from '../programs/choices.ts';
import { frozenMs } from '../programs/clock.ts';
import { COUNTERS, INDEXES, LEAP_MS, TTLS, VALUES } from './declarations.ts';
import { declaredFields, nested, shapeOf, type Shape } from './declarations.ts';
import { ALL_ROWS, Model } from './model.ts';

export const ROWS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'ÿ'];
export const DUPLICATE = 'DuplicateValueException';
export const NOT_FOUND = 'RecordNotFoundException';

/**
 * A write that is repeated after a lost response reports its refusal as the cause of an unknown
 * outcome. The model takes it for that refusal, so the next comparison fails if it was applied.
 */
const refusalIn = (error) =>
  error.code === 'OutcomeUnknownException' && error.cause?.code === DUPLICATE
    ? DUPLICATE
    : error.code;

export const codeOf = (promise) =>
  Promise.resolve(promise).then(
    () => null,
    (error) => refusalIn(error) ?? assert.ifError(error),
  );

/** The warnings of a start, which would otherwise flood the output. */
const WARNINGS: string[] = [];
const emitWarning = process.emitWarning.bind(process);
process.emitWarning = (text, ...rest) =>
  /^In table t\d+, row .* required field zip/.test(text)
    ? WARNINGS.push(text)
    : emitWarning(text, ...rest);

export class Program {
  readonly log: string[] = [];
  hasCopied = false;
  model = new Model();
  /** The indexes that exist. */
  indexes: string[];
  /** One for each process. The second declares no index, and never learns of later ones. */
  readonly handles: { table; shape: Shape }[] = [];
  /** The version that each process runs. */
  readonly versions: number[];
  /** Earlier states, for reads of the past. */
  past: { model: Model; indexes: string[]; more: { asOf: bigint } }[] = [];
  readonly name: string;
  readonly r: Choices;
  readonly setting;
  readonly #startMs = frozenMs()!;
  readonly #options;
  readonly #required: string[];
  readonly #hasMaps: boolean;
  /** The second process runs version 1 from the beginning, and is never deployed again. */
  readonly hasLastingOlder: boolean;
  /** The fields that the table has always required; null until it exists. */
  #always: string[] | null = null;
  /** `zip` was required later than other fields, and values do not expire by the table's ttl. */
  #isZipLate = false;
  /** The table requires `zip`, and has checked its records for it. */
  #isZipChecked = false;
  #isZipRequired = false;
  #wasRequired = false;
  /** The table or a write has given a value a ttl. */
  #hadTtl = false;
  /** Under a frozen clock, no read of a table with a ttl is local. */
  readonly #usesTtls: boolean;
  /** Nothing expires, no declaration has an `expiry`, and no field but `zip` is required. */
  readonly #isPlain: boolean;

  constructor(seed: number, setting) {
    const r = (this.r = new Choices(seed));
    this.name = `t${seed}`;
    this.setting = setting;
    this.#isPlain = seed % 8 === 5 && setting.expiry === undefined;
    this.#usesTtls = !this.#isPlain && (setting.way !== 'localReads' || seed % 2 === 0);
    const [expiry, versions] = [r.pick('value', 'value', 'record'), r.pick(1, 3)];
    this.model.isWhole = !this.#isPlain && (setting.expiry ?? expiry) === 'record';
    const isLasting = (this.hasLastingOlder = r.oneIn(2));
    // Beside such a version, the table begins as one in which `zip` can hide no record.
    this.model.ttl =
      isLasting && !this.model.isWhole ? Infinity : this.pickTableTtl(Infinity, Infinity);
    if (!this.model.isWhole) this.model.versions = versions;
    this.#options = this.model.isWhole ? { expiry: 'record' } : { versions };
    this.#required = r.pick(['a'], ['note', 'b'], ...(isLasting ? [] : [[], [], []]));
    if (this.#isPlain) this.#required = [];
    this.#hasMaps = !r.oneIn(3);
    this.versions = isLasting ? [r.pick(2, 3, 3, 3), 1] : [r.pick(1, 1, 2, 3), r.pick(1, 1, 3)];
    this.indexes = Object.keys(INDEXES).filter(() => r.oneIn(2));
    this.log.push(this.model.isWhole ? 'expiry by record' : 'expiry by value');
  }

  /** Returns one of `others` or, if the program uses ttls, of `TTLS`. */
  pickTableTtl(...others: number[]): number {
    return this.r.pick(...others, ...(this.#usesTtls ? TTLS : []));
  }

  pickWriteTtl(): number | undefined {
    return this.#usesTtls && this.r.oneIn(3) ? this.r.pick(...TTLS) : undefined;
  }

  get db() {
    return this.setting.site.connections[0];
  }

  /** Returns a handle. The second process says `expiry: 'value'`, and follows the saved rule. */
  async declare(
    process: number,
    {
      version = this.versions[process],
      indexes = process === 0 ? this.indexes : [],
      db = this.setting.site.connections.at(-process),
      ...more
    } = {},
  ) {
    const { library } = this.setting;
    const shape = shapeOf(version, this.#required, this.#hasMaps);
    const declaration = {
      name: this.name,
      fields: declaredFields(library, shape),
      indexes: Object.fromEntries(indexes.map((name) => [name, INDEXES[name]])),
      ttl: this.model.ttl === Infinity ? Infinity : `${this.model.ttl}ms`,
      ...(!this.#isPlain && { expiry: 'value' }),
      ...(process === 0 && this.#options),
      ...more,
    };
    const table = await library.declareTable(db, declaration).catch((error) => {
      // A declaration is saved before its indexes are built.
      if (error.code === DUPLICATE && !('name' in more)) this.#noteSaved(version, shape);
      throw error;
    });
    this.#hadTtl ||= this.model.ttl < Infinity;
    if (!('name' in more)) this.#noteSaved(version, shape);
    return { table, shape };
  }

  #noteSaved(version: number, shape: Shape) {
    this.#always = version === 2 ? this.#required : (this.#always ?? shape.required);
    const marks = shape.required.filter((field) => this.#always.includes(field));
    const always = this.#valuesExpire ? [] : this.#always;
    const isLate = always.length > 0 && !always.includes('zip');
    // Once `zip` can hide a record, it needs another check.
    if (this.#isZipLate && !isLate) this.#isZipChecked = false;
    if (version > 1) this.#isZipChecked = this.#isZipRequired = version === 3;
    this.#wasRequired ||= version === 3;
    this.#isZipLate = isLate;
    if (isLate) shape.marks = marks;
    else if (version === 1 && this.#isZipRequired) shape.needs = [...this.#required, 'zip'];
    if (!this.#isPlain || always.length > 0) return;
    // `zip` is a late field, which hides no record.
    shape.marks = [];
    shape.needs &&= [];
  }

  get #valuesExpire() {
    return !this.model.isWhole && this.model.ttl < Infinity;
  }

  /** Starts a process. If version 3 is refused, as it must be if it would hide a record, fills `zip` in. */
  async start(process: number) {
    const version = this.versions[process];
    const older = shapeOf(2, this.#required, this.#hasMaps);
    const isDue = version === 3 && !this.#isZipChecked;
    const lacking = [...this.model.rows].filter(
      ([row, { values }]) => isDue && this.model.isRecord(row, older) && !('zip' in values),
    );
    // Only history tells an older version's record from the leftover of an expired one. A start may
    // then warn in place of a refusal, and must not be refused for leftovers under the table's ttl.
    const hasMarks = !this.#valuesExpire && this.#required.length > 0;
    const isAmbiguous = this.#wasRequired && this.#hadTtl && !this.model.isWhole && !hasMarks;
    const mayRefuse = lacking.some(
      ([, { zipAgeMs }]) => zipAgeMs >= this.model.ttl || !isAmbiguous || !this.#valuesExpire,
    );
    WARNINGS.length = 0;
    const handle = await this.declare(process).catch((error) => {
      assert.ok(mayRefuse && /required field zip/.test(error.message), error.stack);
      return null;
    });
    if (handle === null) {
      const { table, shape } = await this.declare(process, { version: 2 });
      for (const [row] of lacking)
        await this.write(table, { kind: 'update', row, shape, values: { zip: '1' } });
      return this.start(process);
    }
    assert.ok(
      lacking.length === 0 || (isAmbiguous && WARNINGS.length > 0),
      `version 3 starts, though record ${lacking[0]?.[0]} lacks zip`,
    );
    this.handles[process] = handle;
  }

  async attach() {
    if (this.hasLastingOlder && this.#always === null) {
      this.handles[0] = await this.declare(0, { version: 1 });
      await this.start(1);
      return this.start(0);
    }
    await this.start(0);
    await this.start(1);
  }

  async drop(name: string) {
    await this.db.admin.disableTable(name);
    await this.db.admin.dropTable(name);
  }

  async remember() {
    const more = { asOf: await this.db.tso() };
    this.past.push({ model: this.model.copy(), indexes: this.indexes, more });
  }

  /** Checks the cells that the store has beyond the model's, after values have expired. */
  async checkExpired(raw = this.db.table(this.name), model = this.model) {
    await this.#takeUncovered(raw, model);
    let count = await raw.count();
    // A flush or compaction that began earlier may have dropped uncovered values since the scan.
    if (model.hasUncovered && count < model.records(ALL_ROWS).length) {
      model.coverAgain();
      await this.#takeUncovered(raw, model);
      count = await raw.count();
    }
    assert.equal(count, model.records(ALL_ROWS).length);
  }

  async #takeUncovered(raw, model: Model) {
    const { codecs } = this.setting.library;
    const codecOf = (column) =>
      ({ b: codecs.int, c: codecs.double, on: codecs.boolean })[column] ??
      (typeof VALUES[column][0] === 'string' ? codecs.text : codecs.long);
    // The store's time may be some milliseconds ahead of the frozen clock.
    const rounded = (ms) => (Math.round((2 * Number(ms)) / LEAP_MS) * LEAP_MS) / 2;
    for await (const { rowText, cells } of raw.scan()) {
      for (const { family, qualifier, value, ts, tags } of cells) {
        const column = (family === 'd' ? '' : `${family}:`) + Buffer.from(qualifier).toString();
        if (!(column in VALUES) || model.rows.get(rowText)?.values[column]) continue;
        model.uncover(rowText, column, {
          value: codecOf(column).decode(value),
          atMs: rounded(Number(ts) - this.#startMs),
          ttl: tags.length === 0 ? Infinity : rounded(Buffer.from(tags).readBigInt64BE(3)),
        });
      }
    }
  }

  /** Returns any write that the declaration allows. */
  operation(shape: Shape, rows = ROWS) {
    const { r } = this;
    const { columns, required } = shape;
    const kind = r.pick(
      'put',
      'put',
      'put',
      'update',
      'update',
      'replace',
      'delete',
      'increment',
      'remove',
    );
    const base = { kind, row: r.pick(...rows), shape };
    const optional = columns.filter((one) => !required.includes(one));
    if (kind === 'delete') return base;
    if (kind === 'remove') return { ...base, remove: [r.pick(...optional)] };
    const ttl = this.pickWriteTtl();
    if (kind === 'increment') {
      const counter = r.pick(...COUNTERS.filter((one) => columns.includes(one)));
      return { ...base, ttl, values: { [counter]: r.pick(-1n, 1n) } };
    }
    const given = r.list(7, () => r.pick('a', 'b', 'c', 'c', ...columns));
    const expiresAlone = ttl !== undefined && !this.model.isWhole;
    if (kind !== 'update' || (expiresAlone && given.some((one) => required.includes(one))))
      given.push(...required);
    const values = Object.fromEntries(given.map((one) => [one, r.pick(...VALUES[one])]));
    const remove = optional.filter((one) => kind === 'update' && !(one in values) && r.oneIn(6));
    this.#hadTtl ||= expiresAlone;
    return { ...base, values, remove, ttl };
  }

  /** Returns the error that a model must have caused, or null. */
  refusalOf(model: Model) {
    return this.indexes.some((name) => model.hasDuplicate(name)) ? DUPLICATE : null;
  }

  /** Applies a write to the model, and returns null or the code of its refusal. */
  expect(operation) {
    const next = this.model.copy();
    const code = next.apply(operation) ? this.refusalOf(next) : NOT_FOUND;
    if (code === null) this.model = next;
    return code;
  }

  async write(table, operation) {
    assert.equal(await codeOf(send(table, operation)), this.expect(operation));
  }
}

const optionsOf = ({ kind, remove, ttl }) => {
  const options = ttl === undefined ? undefined : { ttl };
  return kind === 'update' && remove?.length > 0 ? { ...options, remove } : options;
};

export function send(table, operation) {
  const { kind, row, values, remove } = operation;
  if (kind === 'delete') return table.delete(row);
  if (kind === 'remove') return table.delete(row, { columns: remove });
  return table[kind](row, nested(values), optionsOf(operation));
}

/** Returns null or the code of an error for each operation. */
export async function sendBatch(table, operations) {
  const outcomes = await table.batch(operations.map(toBatched), { throwOnError: false });
  return outcomes.map(({ ok, error }) => (ok ? null : (refusalIn(error) ?? assert.ifError(error))));
}

function toBatched(operation) {
  const { kind, row, values, remove } = operation;
  if (kind === 'delete') return { delete: row };
  if (kind === 'remove') return { delete: row, spec: { columns: remove } };
  const member = kind === 'increment' ? 'amounts' : 'values';
  return { [kind]: row, [member]: nested(values), options: optionsOf(operation) };
}
