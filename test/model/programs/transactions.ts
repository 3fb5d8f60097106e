/**
 * Runs one transaction beside a draft of the model. Its operations take effect in the order of
 * their calls, the commit waits for all of them, and a failure aborts it unless `work` handles it.
 */
import type { TransactTable, WorkOptions } from '../../../src/index.ts';
import { Arguments } from './arguments.ts';
import { makeCall } from './calls.ts';
import type { Context } from './context.ts';
import { Draft, apply, counterBytes, scan } from './model.ts';
import type { Outcome } from './model.ts';
import { expectList, expectOneOf, failure, latin1, outcomeOf } from './outcomes.ts';
import { showResult, showRow } from './outcomes.ts';
import type { Range, RowOperation, TransactStep, WorkStep } from './program.ts';

/** A label of up to this length must be accepted. Any other may be refused. */
const SAFE_LABEL = 300;
/** Writes past `tx` go to rows after this key, which no scan of a transaction reaches. */
const OUTSIDE = 'x';
const LOCAL_RUNS_MAX = 4;
const WRONG_REGION = { error: 'WrongRegionException' };

/** What the attempts of one transaction have done outside it. */
interface Effects {
  readonly done: Set<WorkStep>;
  closing: Promise<unknown> | null;
  /** Of a prefix transaction. An attempt cannot ask for them once the close has begun. */
  regionStarts: string[] | null;
  invalidations: number;
  isInterrupted: boolean;
}

const writesToMissingFamily = (step: WorkStep) =>
  'row' in step && step.kind !== 'get' && step.flaw?.in === 'family';

/**
 * Returns the table as a client's calls reach it. Their bare target covers its region, and unlike a
 * region's name it outlasts a split. The library under test does not export these classes.
 */
const asClient = ({ db, table }): Context['table'] =>
  table.constructor.own(table, db.mistakes.constructor.IGNORED);

export async function runTransaction(context: Context, step: TransactStep) {
  await context.settle();
  const effects: Effects = {
    done: new Set(),
    closing: null,
    regionStarts: null,
    invalidations: 0,
    isInterrupted: false,
  };
  const attempts: Attempt[] = [];
  const { label = 0 } = step;
  const args = new Arguments(step);
  const options = args.options({
    ...(step.snapshot && { isolation: 'snapshot' }),
    ...(label !== 0 && { label: label < 0 ? label : 'l'.repeat(label) }),
  }) as WorkOptions;
  const { prefix } = step;
  const work = (table: TransactTable) => {
    attempts.push(new Attempt(context, table, effects));
    return attempts.at(-1)!.run(step);
  };
  // Without a split policy, a bare target reaches the rows that begin with it.
  const [target, table] = step.bare ? [prefix, context.table] : ['\0', asClient(context)];
  const call = args.pass(() =>
    prefix === undefined
      ? context.db.transact((tx) => work(tx.table(context.name)), options)
      : table.transact(target!, work, options),
  );
  const outcome = await outcomeOf(call, (result) => result.value);
  const last = attempts.at(-1);
  // Only the server may say that a family is missing, so the work runs again to get that error.
  const mayRerun = context.site.isRemote && step.work.some(writesToMissingFamily);
  // On a secondary, the work may run up to four more times.
  const extraRuns = Number(mayRerun) + (context.site.mayRunLocally ? LOCAL_RUNS_MAX : 0);
  const orRerun = (counts: number[], extra = extraRuns) => [
    ...counts,
    ...Array.from({ length: extra }, (_, i) => counts.at(-1)! + 1 + i),
  ];

  if (effects.invalidations > 0) {
    expectOneOf(
      'writes that invalidated their own transaction',
      effects.invalidations,
      // The holder learns of no conflict from a local run that is void.
      orRerun([1], Number(mayRerun) + Number(context.site.mayRunLocally)),
    );
    expectOneOf('failure of an invalidated transaction', 'error' in outcome, [true]);
    expectOneOf('attempts of an invalidated transaction', attempts.length, orRerun([1, 2]));
  } else {
    const allowed = last?.aborts.length ? [...last.aborts] : [{ value: 'done' }];
    if (label < 0 || label > SAFE_LABEL) allowed.push({ error: 'IllegalArgumentException' });
    expectOneOf('transact', outcome, allowed);
    if (!effects.isInterrupted)
      expectOneOf('attempts without a conflict', attempts.length, orRerun([0, 1]));
    if ('value' in outcome) await last!.commit();
  }
  if (effects.closing) await effects.closing.then(() => context.site.reopen());
  await context.settle();
  const rows = step.work.flatMap((one) => ('row' in one ? [one.row] : []));
  await makeCall(context, { kind: 'getMany', rows });
}

class Attempt {
  /** The failures that `work` did not handle. The transaction must fail with one of them. */
  readonly aborts: Outcome[] = [];
  readonly #context: Context;
  readonly #table: TransactTable;
  readonly #effects: Effects;
  readonly #draft: Draft;
  /** Results count only if the attempt commits, because a lost attempt may fail anywhere. */
  readonly #checks: (() => unknown)[] = [];
  /** The rows that it may use. A prefix transaction keeps them if its region splits. */
  #region: { start: string; stop: string | undefined } = { start: '', stop: undefined };

  constructor(context: Context, table: TransactTable, effects: Effects) {
    this.#context = context;
    this.#table = table;
    this.#effects = effects;
    this.#draft = new Draft(context.model);
  }

  async run({ work, prefix, bare }: TransactStep) {
    if (prefix !== undefined) await this.#findRegion(bare ? prefix : '');
    for (const step of work) {
      // An await of nothing would still let pending operations advance.
      const waiting = !('row' in step)
        ? this.#act(step)
        : this.#holds(step.row)
          ? this.#operate(step)
          : this.#stray(step.row);
      if (waiting) await waiting;
    }
    return 'done';
  }

  async #findRegion(prefix: string) {
    // A client's transaction begins with its first read.
    await this.#table.get(prefix || ' ');
    const effects = this.#effects;
    if (!effects.closing) effects.regionStarts = await this.#context.regionStarts();
    const starts = effects.regionStarts!;
    // No row of a program begins with another.
    this.#region =
      prefix === '' ? { start: '', stop: starts[1] } : { start: prefix, stop: `${prefix}\0` };
  }

  #holds(row: string) {
    const { start, stop } = this.#region;
    return row >= start && (stop === undefined || row < stop);
  }

  async #stray(row: string) {
    const found = await outcomeOf(this.#table.get(row), showResult);
    this.#checks.push(() => expectOneOf('tx.get beyond the target', found, [WRONG_REGION]));
  }

  /** A scan returns all rows between the bounds that it names, or is refused for one in another region. */
  async #scan(step: Range) {
    const range = { [step.reversed ? 'start' : 'stop']: OUTSIDE, ...step };
    const low = range[step.reversed ? 'stop' : 'start'];
    const rows = this.#draft.rows().filter((row) => low !== undefined || row >= this.#region.start);
    const expected = scan({ rows: () => rows, cellsOf: (row) => this.#draft.cellsOf(row) }, range);
    const mayStray = [range.start, range.stop].some(
      (row) => row !== undefined && !this.#holds(row),
    );
    try {
      const found = await this.#table.scan(new Arguments({}).range(range));
      this.#checks.push(() => expectList('tx.scan', found.map(showRow), expected));
    } catch (error) {
      if (!mayStray || error.code !== WRONG_REGION.error) throw error;
    }
  }

  async commit() {
    for (const check of this.#checks) await check();
    this.#draft.commit()();
  }

  #operate(step: Extract<WorkStep, { row: string }>): Promise<unknown> | null {
    const { kind, handling } = step;
    const args = new Arguments(step);
    const expected = this.#draft.apply(step);
    const isHandled = handling === 'caught' || handling === 'handled';
    if ('error' in expected && !isHandled) this.aborts.push(expected);
    const check = (found: Outcome | Promise<Outcome>) =>
      this.#checks.push(async () => expectOneOf(`tx.${kind}`, await found, [expected]));
    if (kind === 'get' || kind === 'increment' || kind === 'append') {
      const call = args.call(this.#table, step);
      if (handling === 'ignored') return null;
      const outcome = outcomeOf(call, (result) => convertInTransaction(step, result));
      check(outcome);
      return handling === 'handled' ? null : handling === 'caught' ? outcome : call;
    }
    try {
      check({ value: args.call(this.#table, step) ?? null });
    } catch (error) {
      if (!isHandled) throw error;
      check(failure(error));
    }
    if (kind === 'hiddenPut') {
      this.#checks.push(() => expectOneOf('calls of onHidden in tx', args.hiddenCount, [1]));
    }
    return null;
  }

  async #act(step: Exclude<WorkStep, { row: string }>) {
    const context = this.#context;
    const effects = this.#effects;
    if (step.kind === 'throw') {
      this.aborts.push({ error: 'thrown' });
      throw Object.assign(new Error('work gives up'), { code: 'thrown' });
    }
    if (step.kind === 'scan') return this.#scan(step);
    if (effects.closing) return;
    if (step.kind === 'outside' && step.invalidates) return this.#invalidate(step);
    if (step.kind === 'outside') return this.#incrementOutside(`${OUTSIDE}-other`, step.nested);
    if (effects.done.has(step) || effects.invalidations > 0) return;
    effects.done.add(step);
    if (step.kind === 'event') {
      effects.isInterrupted ||= ['handOver', 'crash'].includes(step.event.kind);
      await context.cause(step.event);
      effects.regionStarts &&= await context.regionStarts();
    } else {
      effects.closing = context.leave(context.db.close());
      await new Promise(setImmediate);
    }
  }

  /** Only one step does this, and no lost connection adds attempts, so that both can be counted. */
  async #invalidate(step: Extract<WorkStep, { kind: 'outside' }>) {
    const effects = this.#effects;
    // A retry repeats the step even if a split has moved the row to another region.
    if (!this.#holds(`${OUTSIDE}-own`) && !effects.done.has(step)) return;
    if (effects.isInterrupted || (effects.invalidations > 0 && !effects.done.has(step))) return;
    effects.done.add(step);
    await this.#table.increment(`${OUTSIDE}-own`, { 'f:n': 100 });
    await this.#incrementOutside(`${OUTSIDE}-own`, step.nested);
    effects.invalidations++;
  }

  /** As another connection of this process would, whose calls are not refused for being beside `tx`. */
  async #incrementOutside(row: string, isNested = false) {
    const [{ model }, table] = [this.#context, asClient(this.#context)];
    if (isNested) await table.transact(row, (tx) => tx.increment(row, { 'f:n': 1 }));
    else await table.increment(row, { 'f:n': 1 });
    const [, cells] = apply(model.cellsOf(row), {
      kind: 'increment',
      row,
      column: 'f:n',
      amount: 1,
    });
    model.write(row, cells)();
  }
}

/** Returns an operation's result in the model's form. */
export function convertInTransaction(operation: RowOperation, result) {
  if (!('column' in operation)) return showResult(result);
  const value = result[operation.column];
  return operation.kind === 'increment' ? counterBytes(value) : latin1(value);
}
