/** Reads a scan in mixed ways while the table changes. It must show the state of its first fetch. */
import type { Result } from '../../../src/index.ts';
import { Arguments } from './arguments.ts';
import type { Context } from './context.ts';
import { scan } from './model.ts';
import { expectList, expectOneOf, showRow } from './outcomes.ts';
import type { ScanStep, Step } from './program.ts';

export async function runScan(
  context: Context,
  step: ScanStep,
  run: (step: Step) => Promise<void>,
) {
  await context.settle();
  const { rows, filter } = await select(context, step);
  const topic = filter ? 'filtered scan' : 'scan';
  const args = new Arguments(step);
  const page = step.pageBytes && { maxResultSizeBytes: step.pageBytes };
  const options = () => args.options({ ...args.range(step), ...page, ...(filter && { filter }) });
  const count = await args.pass(() => context.table.count(options()));
  expectOneOf(`count of a ${topic}`, count, [rows.length]);

  const scanner = args.pass(() => context.table.scan(options()));
  const iterator = scanner[Symbol.asyncIterator]();
  const take = (results: Result[], due: number) =>
    expectList(topic, results.map(showRow), rows.splice(0, due));
  let hasFetched = false;
  for (const move of step.moves) {
    if (move.kind === 'meanwhile') {
      if (hasFetched) await run(move.step);
      continue;
    }
    hasFetched = true;
    if (move.kind === 'next') {
      const length = move.overlapping ?? 1;
      const nexts = await Promise.all(Array.from({ length }, () => iterator.next()));
      take(
        nexts.flatMap((next) => (next.done ? [] : [next.value])),
        length,
      );
    } else {
      const results = await scanner.nextBatch(move.count);
      // A batch may be short, but is empty only at the end.
      take(results, Math.min(Math.max(results.length, 1), move.count));
    }
  }
  if (step.closesEarly) await scanner.close();
  else take(await scanner.toArray(), rows.length);
  expectList('closed scan', (await scanner.nextBatch()).map(showRow), []);
}

/** As in HBase, a WhileMatchFilter ends its region, and the scan too if the region gave no row. */
async function select(context: Context, step: ScanStep) {
  const rows = scan(context.model, step);
  const index = step.whileBefore ?? Infinity;
  if (index >= rows.length) return { rows, filter: null };
  const keys = rows.map((row) => row.split(' ', 1)[0]!);
  const starts = await context.regionStarts();
  const regionOf = (at: number) => starts.findLastIndex((start) => start <= keys[at]!);
  const goesOn = regionOf(index - 1) === regionOf(index);
  const { rowFilter, whileMatchFilter } = context.library;
  return {
    rows: rows.filter((_, at) => at < index || (goesOn && regionOf(at) > regionOf(index))),
    filter: whileMatchFilter(rowFilter('NOT_EQUAL', keys[index]!)),
  };
}
