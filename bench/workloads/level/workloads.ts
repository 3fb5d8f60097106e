/** The workloads of the part `level`: the writes of programs that are built on Level. */
import type { Dataset, LevelWrite, Scale, Turn, Workload } from '../../harness/run/plan.ts';

/** A triple store writes each fact under this many keys. */
export const KEYS_PER_FACT = 6;
const FACTS = 8000;
const FACTS_MIN = 200;
const TURNS = 5;

/** Returns the part's one dataset. Its rows are facts. */
export function planLevel(scale: Scale, callers: number): Dataset[] {
  const rows = Math.max(FACTS_MIN, Math.round(FACTS * scale.rows));
  const workload = (id: string, title: string, write: LevelWrite): Workload => {
    const turn: Turn = { kind: 'level', write };
    return { id, title, unit: 'rows/s', warmUp: [turn], turns: Array<Turn>(TURNS).fill(turn) };
  };
  const small = { type: 'put', facts: 1, callers: 1 } as const;
  return [
    {
      id: 'facts',
      title: `${(rows * KEYS_PER_FACT).toLocaleString('en')} keys of a triple store`,
      layout: { rows, columns: 1, valueLength: 0, isLevel: true },
      workloads: [
        workload('small', 'batches of 6 puts', small),
        workload('concurrent', `batches of 6 puts, ${callers} at a time`, { ...small, callers }),
        workload('large', 'batches of 1,200 puts', { ...small, facts: 200 }),
        workload('deletes', 'batches of 6 deletes', { ...small, type: 'del' }),
        workload('clear', '`clear`', { type: 'clear' }),
      ],
    },
  ];
}
