/** Runs a dataset's workloads, with the contestants taking short turns so that drift hits all alike. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Contestant, Dataset, Field, Sample, Turn, Unit, Workload } from './plan.ts';

/** The result of one workload. */
export interface Row {
  /** `dataset/workload`. */
  readonly id: string;
  readonly dataset: string;
  readonly title: string;
  readonly unit: Unit;
  /** Each contestant's samples. A contestant that failed has none. */
  readonly samples: Readonly<Record<string, readonly Sample[]>>;
  /** The error of each contestant that failed. */
  readonly failures: Readonly<Record<string, string>>;
}

export interface RunOptions {
  /** Returns whether the workload with this full name was asked for. */
  readonly selects: (id: string) => boolean;
  readonly profile: boolean;
  readonly onRow: (row: Row) => void;
}

/**
 * Reports a row for each selected workload and for the load that they need. A contestant's error is
 * recorded in the row and does not stop the others. One whose load failed sits out the dataset.
 */
export async function runDataset(
  dataset: Dataset,
  field: Field,
  options: RunOptions,
): Promise<void> {
  const idOf = (workload: Workload): string => `${dataset.id}/${workload.id}`;
  if (!dataset.workloads.some((workload) => options.selects(idOf(workload)))) return;
  const contestants: Contestant[] = [];
  const out: Record<string, string> = {};
  try {
    for (const name of field.names.filter((one) => !dataset.without?.includes(one))) {
      await attempt(name, out, async () =>
        contestants.push(await field.enter(name, dataset.layout)),
      );
    }
    for (const workload of dataset.workloads) {
      const id = idOf(workload);
      if (!options.selects(id) && !workload.loads) continue;
      const failures = { ...out };
      const profile = options.profile && options.selects(id) ? id : null;
      const samples = await runWorkload(workload, contestants, failures, profile);
      if (workload.loads) Object.assign(out, failures);
      const { title, unit } = workload;
      options.onRow({ id, dataset: dataset.title, title, unit, samples, failures });
    }
  } finally {
    await Promise.allSettled(contestants.map((contestant) => contestant.close()));
  }
}

async function runWorkload(
  workload: Workload,
  contestants: readonly Contestant[],
  failures: Record<string, string>,
  profile: string | null,
): Promise<Record<string, Sample[]>> {
  let rounds = 0;
  const round = async (task: (contestant: Contestant) => Promise<unknown>): Promise<void> => {
    for (const contestant of orderOfRound(contestants, rounds++)) {
      await attempt(contestant.name, failures, () => task(contestant));
    }
  };
  const samples: Record<string, Sample[]> = {};
  const measure = async (contestant: Contestant, turn: Turn): Promise<void> => {
    const sample = await contestant.take(turn);
    (samples[contestant.name] ??= []).push(sample);
  };
  for (const one of contestants) await attempt(one.name, failures, async () => one.prepare?.());
  for (const turn of workload.warmUp) await round((one) => one.take(turn));
  if (profile !== null) await round(async (one) => one.profile?.(profile));
  for (const turn of workload.turns) await round((one) => measure(one, turn));
  if (profile !== null) await round(async (one) => one.profile?.(null));
  if (workload.loads) await round((one) => one.take({ kind: 'settle' }));
  if (workload.quietMs !== undefined) {
    // Work that a timer starts would otherwise fall into another workload for each contestant.
    await sleep(workload.quietMs);
    await round((one) => one.take({ kind: 'settle' }));
  }
  return Object.fromEntries(Object.entries(samples).filter(([name]) => !(name in failures)));
}

/**
 * Returns a row of a Williams square: 0, 1, -1, 2, -2 and so on, shifted by the round. A store's
 * syncs wait for what the store before it has left unwritten, so none may always follow the same one.
 */
export function orderOfRound<T>(all: readonly T[], round: number): T[] {
  const { length } = all;
  const row = all.map((_, i) => {
    const offset = i % 2 === 1 ? (i + 1) / 2 : length - i / 2;
    return all[(round + offset) % length]!;
  });
  // With an odd number of stores, only the square and its mirror image together have every pair.
  return round % (2 * length) < length ? row : row.toReversed();
}

async function attempt(
  name: string,
  failures: Record<string, string>,
  task: () => Promise<unknown>,
): Promise<void> {
  if (name in failures) return;
  try {
    await task();
  } catch (error) {
    failures[name] = error instanceof Error ? error.message : String(error);
  }
}
