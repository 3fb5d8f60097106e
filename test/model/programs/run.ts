/** Runs programs, and compares their results and final state with the model. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { SharedOptions } from '../../../src/index.ts';
import { makeCall } from './calls.ts';
import { Context } from './context.ts';
import type { Holder } from './holder.ts';
import { runLists } from './lists.ts';
import { SPILL_BYTES } from './map/program.ts';
import type { MapProgram } from './map/program.ts';
import { MapRun } from './map/run.ts';
import { scan } from './model.ts';
import { expectList, showRow } from './outcomes.ts';
import { FAMILIES, TOMB, uses } from './program.ts';
import type { CallStep, Library, Program, Step } from './program.ts';
import { runQueue } from './queue.ts';
import { runScan } from './scans.ts';
import { SITES, isShared } from './sites.ts';
import type { Site, Way } from './sites.ts';
import { runTransaction } from './transactions.ts';

/** Opening a store takes longer than most programs, so several have their tables in one. */
const PROGRAMS_PER_STORE = 20;

/** Runs programs one after another, on one kind of connection. */
export class Runner {
  readonly way: Way;
  programCount = 0;
  /** Of the stores that were closed. */
  localReadCount = 0;
  localTransactionCount = 0;
  readonly #library: Library;
  readonly #holder: Holder;
  #store: { site: Site; folder: string; options: SharedOptions; programs: number } | null = null;

  constructor(way: Way, library: Library, holder: Holder) {
    this.way = way;
    this.#library = library;
    this.#holder = holder;
  }

  /** Rejects with Mismatch, or with an error of the store that no call should have met. */
  async run(program: Program | MapProgram) {
    this.programCount++;
    const isAlone = needsOwnStore(program);
    if (isAlone) await this.close();
    const store = await this.#storeFor(program);
    const context = new Context(this.#library, store.site, `t${store.programs++}`);
    const running =
      'clock' in program ? new MapRun(context, program).run() : runSteps(context, program);
    await running.catch((error) => context.fail(error));
    const hasFailed = await context.settle().then(
      () => false,
      () => true,
    );
    const hasOtherHolder =
      isShared(this.way) && (uses(program, 'handOver') || uses(program, 'crash'));
    if (hasFailed || isAlone || hasOtherHolder || store.programs === PROGRAMS_PER_STORE) {
      await context.leave(this.close());
    }
    // This throws the first error, which a failure to close must not hide.
    await context.settle();
  }

  /** Closes and removes the current store. */
  async close() {
    const store = this.#store;
    this.#store = null;
    await store?.site.close().finally(() => rmSync(store.folder, { recursive: true, force: true }));
    this.localReadCount += store?.site.localReadCount ?? 0;
    this.localTransactionCount += store?.site.localTransactionCount ?? 0;
  }

  async #storeFor(program: Program | MapProgram) {
    const { fsync, weak, cramped } = program;
    const isForMap = 'clock' in program;
    const options: SharedOptions = {
      durability: weak ?? (fsync ? 'FSYNC_WAL' : 'SYNC_WAL'),
      logSegmentBytes: 256 * 1024,
      ...(cramped && { memstoreBytes: 1024 * 1024, blockCacheBytes: 0 }),
      ...(isForMap && { transactions: { txn_spill_bytes: SPILL_BYTES } }),
      ...(isForMap && program.shortWindow && { oracle: { tso_service_window_duration_ms: 2 } }),
    };
    if (this.#store && isDeepStrictEqual(this.#store.options, options)) return this.#store;
    await this.close();
    const folder = mkdtempSync(path.join(tmpdir(), 'cellar-program-'));
    const site = new SITES[this.way]({
      library: this.#library,
      holder: this.#holder,
      folder: path.join(folder, 'data'),
      options,
      machine: isForMap && !isShared(this.way) ? new this.#library.TestMachine() : null,
    });
    await site.open();
    return (this.#store = { site, folder, options, programs: 0 });
  }
}

/** The store's time after a restart depends on all that the store has done, and may stay ahead. */
const needsOwnStore = (program: Program | MapProgram) =>
  'clock' in program && ['kill', 'crash', 'restore'].some((kind) => uses(program, kind));

async function runSteps(context: Context, program: Program) {
  const hides = uses(program, 'hiddenPut');
  await context.db.admin.createTable({
    name: context.name,
    families: FAMILIES,
    COMPACTION_ENABLED: !hides,
    ...(program.splitAt && { SPLITS: [program.splitAt] }),
  });
  if (hides) await context.table.delete(TOMB);
  for (const step of program.steps) {
    // An await of nothing would still let pending calls advance.
    const waiting = runStep(context, step);
    if (waiting) await waiting;
  }
  await context.settle();
  const rows = await context.table.scan().toArray();
  expectList('final state', rows.map(showRow), scan(context.model, {}));
}

/** Returns what the program waits for before its next step, if anything. */
function runStep(context: Context, step: Step): Promise<unknown> | null {
  switch (step.kind) {
    case 'scan':
      return runScan(context, step, async (inner) => void (await runStep(context, inner)));
    case 'transact':
      return runTransaction(context, step);
    case 'lists':
      return runLists(context, step);
    case 'queue':
      return runQueue(context, step);
    case 'reopen':
      return context.lastEvent.then(() => context.site.reopen());
    case 'event': {
      const event = context.cause(step.event);
      return step.unawaited ? null : event;
    }
    default: {
      if (runsAlone(step)) return context.settle().then(() => makeCall(context, step));
      const calls = Array.from({ length: step.times ?? 1 }, () =>
        context.leave(makeCall(context, step)),
      );
      return step.unawaited ? null : Promise.all(calls);
    }
  }
}

/** A batch with a get or a condition is not repeated after the loss of its connection. */
const runsAlone = (step: CallStep) =>
  step.kind === 'batch' &&
  step.operations.some(({ kind }) => kind === 'get' || kind === 'putIfAbsent');
