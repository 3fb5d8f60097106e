/**
 * Runs a program beside the sorted map. Topics that begin with `map` report a different result, and
 * those that begin with `time` report a store whose time has left a running clock.
 */
import type { Context } from '../context.ts';
import { scan } from '../model.ts';
import { Mismatch, expectList, expectOneOf, latin1, showRow } from '../outcomes.ts';
import { uses } from '../program.ts';
import type { Call, MapProgram, Step } from './program.ts';
import { SortedMap } from './sorted_map.ts';
import { makeCall, runLoad, runTransaction } from './writes.ts';

/** The manual's bounds: on the store's distance from the clock, and on its jump after a crash. */
const DISTANCE_MS_MAX = 100;
const CRASH_JUMP_MS = 1000;

const isCall = (step: Step): step is Call =>
  'row' in step || ['batch', 'mutateRow', 'mutateRows', 'checkAndMutate'].includes(step.kind);

export class MapRun {
  readonly #context: Context;
  readonly #program: MapProgram;
  readonly #map = new SortedMap();
  #crashedMs = 0;

  constructor(context: Context, program: MapProgram) {
    this.#context = context;
    this.#program = program;
  }

  async run() {
    const { versions, splitAt, steps } = this.#program;
    await this.#context.db.admin.createTable({
      name: this.#context.name,
      families: Object.entries(versions).map(([name, VERSIONS]) => ({ name, VERSIONS })),
      SPLIT_POLICY: 'KeyPrefixRegionSplitPolicy',
      METADATA: { 'KeyPrefixRegionSplitPolicy.prefix_length': '1' },
      ...(splitAt && { SPLITS: [splitAt] }),
    });
    await this.#runSteps([...steps, { kind: 'compare' }]);
  }

  async #runSteps(steps: Step[]) {
    const context = this.#context;
    for (const step of steps) {
      // Only a table's writes follow calls that are under way. Reads need them acknowledged.
      if (!isCall(step) || uses(step, 'get')) await context.settle();
      if (isCall(step)) {
        const call = context.leave(makeCall(context, this.#map, step));
        if (!step.unawaited) await call;
      } else await this.#runStep(step);
    }
  }

  async #runStep(step: Exclude<Step, Call>): Promise<unknown> {
    const context = this.#context;
    const map = this.#map;
    switch (step.kind) {
      case 'transact':
        return runTransaction(context, map, step);
      case 'load':
        return runLoad(context, map, step, (steps) => this.#runSteps(steps));
      case 'deleteRange': {
        const { prefix } = step;
        const rows = map.rows().filter((row) => row.startsWith(prefix));
        for (const row of rows) map.apply({ kind: 'delete', row });
        return expectOneOf('map: deleteRange', await context.table.deleteRange({ prefix }), [
          rows.length,
        ]);
      }
      case 'compare':
        await this.#checkTime();
        return this.#compare();
      case 'burst':
        await this.#runSteps(unroll(step));
        await context.settle();
        break;
      case 'restore': {
        const undo = map.save();
        const restore = await context.site.copy(step.by, context.name);
        await this.#runSteps([...step.lost, { kind: 'compare' }]);
        await restore();
        undo();
        break;
      }
      case 'event':
        await context.cause(step.event);
        if (step.event.kind === 'crash') this.#crashedMs = Date.now();
        break;
      case 'kill':
        this.#crashedMs = Date.now();
        await context.site.kill();
        break;
      case 'reopen':
        await context.site.reopen();
    }
    return this.#checkTime();
  }

  /** Writes of one millisecond may share a version, so older values may be missing, but not wrong. */
  async #compare() {
    const { table } = this.#context;
    expectList('map: rows', (await table.scan().toArray()).map(showRow), scan(this.#map, {}));
    for (const { rowText, cells } of await table.scan({ versions: 1000 }).toArray()) {
      const older = new Map<string, string[]>();
      for (const { family, qualifier, value } of cells) {
        const column = `${family}:${latin1(qualifier)}`;
        const values = older.get(column) ?? this.#map.valuesOf(rowText, column);
        const index = values.lastIndexOf(latin1(value));
        if (index < 0) expectOneOf('map: older versions', latin1(value), values);
        older.set(column, values.slice(0, index));
      }
    }
  }

  /** Reads the time from a commit. After `db.tso()` a crash would jump, which could hide a fault. */
  async #checkTime() {
    if (this.#program.clock === 'frozen') return;
    const beforeMs = Date.now();
    const storeMs = Number((await this.#context.table.delete('unused')) >> 18n);
    const leadMs = storeMs - Math.max(Date.now(), this.#crashedMs + CRASH_JUMP_MS);
    const lagMs = beforeMs - storeMs;
    if (leadMs > DISTANCE_MS_MAX) throw new Mismatch('time: lead over the clock', `${leadMs} ms`);
    if (lagMs > DISTANCE_MS_MAX) throw new Mismatch('time: lag behind the clock', `${lagMs} ms`);
  }
}

/** Returns the steps of all rounds. Values keep their length. */
function unroll({ times = 1, spreads, steps }: Extract<Step, { kind: 'burst' }>): Step[] {
  return Array.from({ length: times }, (_, index): Step[] => {
    const round = String(index).padStart(3, '0');
    return JSON.parse(JSON.stringify(steps), (name, member) => {
      if (name === 'value') return member.slice(0, -round.length) + round;
      return name === 'row' && spreads ? member + round : member;
    });
  }).flat();
}
