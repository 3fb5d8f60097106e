/** The workloads of the part `queries`: what programs ask of a table besides gets and plain scans. */
import { RESTARTS } from '../../harness/run/plan.ts';
import type {
  Dataset,
  FirstQuery,
  Query,
  Scale,
  Timing,
  Turn,
  Workload,
} from '../../harness/run/plan.ts';

/** Conditions select the same share of every thousand records. */
const ROWS_STEP = 1000;

/** Returns the datasets. Each begins with a new process and an empty store. */
export function planQueries(timing: Timing, scale: Scale): Dataset[] {
  const dataset = (id: string, fullRows: number, what: string, workloads: Workload[]): Dataset => {
    const rows = ROWS_STEP * Math.ceil((fullRows * scale.rows) / ROWS_STEP);
    const layout = { rows, columns: 8, valueLength: 0, isQueried: true } as const;
    return { id, title: `${rows.toLocaleString('en')} ${what}`, layout, workloads };
  };
  const timed = (query: Query, title: string): Workload => ({
    id: query,
    title,
    unit: 'ms',
    warmUp: [{ kind: 'query', query, ms: timing.warmMs }],
    turns: Array<Turn>(timing.turns).fill({ kind: 'query', query, ms: timing.turnMs }),
  });
  const memory = { id: 'memory', title: 'peak resident memory', unit: 'MiB' } as const;
  return [
    dataset('searched', 500_000, 'records without an index', [
      timed('count', '`count()`, warm'),
      timed('count-equal', 'count by one value, warm'),
      timed('count-between', 'count by two bounds, warm'),
      timed('count-in', 'count by `in` of 200 values, in 4 % of the table, warm'),
      timed('where', '`where` scan, warm'),
      timed('stall', 'its longest delay of the event loop'),
      timed('watch', 'watch with `where`, until `ready`, warm'),
      timed('select', '`select` of two fields, in 2 % of the table, warm'),
      timed('where-edited', '`where` scan after a tenth were updated, warm'),
      timed('update', '500 updates at once'),
      { ...memory, warmUp: [], turns: [{ kind: 'memory' }] },
    ]),
    // These have their own store, so that the memory above is that of one process from its load on.
    dataset('restarted', 500_000, 'such records, first read after a restart', [
      first('count', '`count()`'),
      first('count-equal', 'count by one value'),
      first('where', '`where` scan'),
    ]),
    dataset('summed', 100_000, 'records in a shared folder', [
      timed('sum-groups', 'sums of 100 groups, in the holder, warm'),
      timed('sum-index', 'sums of half of the groups through an index, in the holder, warm'),
      timed('second-sum-groups', 'sums of 100 groups, in a second process, warm'),
      timed(
        'second-sum-index',
        'sums of half of the groups through an index, in a second process, warm',
      ),
      first('sum-groups', 'first sums of 100 groups after a restart, in the holder'),
      first('sum-index', 'first sums through an index after a restart, in the holder'),
    ]),
    dataset('prepared', 50_000, 'records, or a new store', [
      timed('index-build', 'building two indexes'),
      timed('index-count', 'count by an index, warm'),
      timed('load-csv', 'loading a typed CSV file'),
      timed('test', 'warm test with three indexed tables'),
      first('index-count', 'first count by an index after a restart'),
    ]),
  ];
}

/** The turn of the warm-up fills the folder, if no earlier workload has. */
function first(query: FirstQuery, title: string): Workload {
  const turns = Array<Turn>(RESTARTS).fill({ kind: 'first-query', query });
  return {
    id: `first-${query}`,
    title,
    unit: 'ms',
    warmUp: [{ kind: 'query', query, ms: 0 }],
    turns,
  };
}
