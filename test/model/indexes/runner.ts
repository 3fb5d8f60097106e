/** Runs generated programs on one kind of connection. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { SITES, isShared } from '../programs/sites.ts';
import { Program } from './program.ts';
import { compareAll, compareQuery } from './reads.ts';
import * as programSteps from './program_steps.ts';
import * as toolSteps from './tool_steps.ts';
import { together } from './together.ts';
import { twoPhase } from './two_phase_steps.ts';

const STEPS = 12;
/** How often each step is chosen. */
// prettier-ignore
const WEIGHTS = {
  write: 10, burst: 12, batch: 10, transact: 10, swap: 3, range: 2, bypass: 4, pin: 4, past: 5,
  watch: 2, expire: 14, toggle: 5, deploy: 8, retime: 8, kill: 1, crash: 1,
  revisit: 5, flush: 5, snapshot: 2, region: 2, copy: 1, rebuild: 3, exports: 3, migrate: 1, modify: 1,
  twoPhase: 10,
};
const CHOICES = Object.entries(WEIGHTS).flatMap(([name, weight]) => Array(weight).fill(name));
/** Opening a store takes longer than a program, so several programs share one. */
const PROGRAMS_A_STORE = 25;

async function runProgram(p: Program) {
  const steps = { ...programSteps, ...toolSteps, twoPhase };
  await p.attach();
  for (let step = 0; step < (p.setting.plan?.length ?? STEPS); step++) {
    const name = p.setting.plan?.[step] ?? (step === 0 ? 'burst' : p.r.pick(...CHOICES));
    p.log.push(name);
    await steps[name](p);
    await compareQuery(p);
    await compareAll(p, { indexes: [] });
    if (p.r.oneIn(3)) await p.remember();
  }
  if (p.setting.way === 'localReads') {
    p.log.push('together');
    await together(p);
  }
  await compareAll(p);
  await compareAll(p, { ...p.handles[1], indexes: [] });
  await p.drop(p.name);
}

export class IndexRunner {
  readonly way;
  programCount = 0;
  /** Of the stores that were closed. */
  localReadCount = 0;
  localTransactionCount = 0;
  #store: { site; folder: string; programs: number } | null = null;
  readonly #setting;

  /** `expiry` limits the programs to one kind of table, and `plan` fixes their steps. */
  constructor(way, library, holder, expiry?: string, plan?: string[]) {
    this.way = way;
    this.#setting = { way, library, holder, expiry, plan };
  }

  /** Throws an AssertionError if a result differs from the model's. */
  async run(seed: number) {
    const { way, library, holder } = this.#setting;
    if (this.#store === null) {
      const folder = mkdtempSync(path.join(tmpdir(), 'cellar-indexes-'));
      const options = {
        durability: isShared(way) ? 'SYNC_WAL' : 'FSYNC_WAL',
        logSegmentBytes: 256 * 1024,
      };
      const machine = isShared(way) ? null : new library.TestMachine();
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
    this.programCount++;
    const program = new Program(seed, { ...this.#setting, ...this.#store });
    let isSpent = true;
    try {
      await runProgram(program);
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
    this.localReadCount += store?.site.localReadCount ?? 0;
    this.localTransactionCount += store?.site.localTransactionCount ?? 0;
    if (store !== null) rmSync(store.folder, { recursive: true, force: true });
  }
}
