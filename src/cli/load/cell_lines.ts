/** Checks the required fields of a file that has a cell a line, as `scan --json` writes it. */
import { equalBytes } from '../../base/cell/index.ts';
import { RecordCheck, findAbsent, lacksFields } from '../../records/index.ts';
import type { LoadContext, LoadLine, LoadPlan } from './plan.ts';

/**
 * Yields the lines, with a fault for those of a row whose required fields are neither in the table
 * nor in its adjacent lines. A row's lines are held back until that is known.
 */
export async function* checkCellLines(
  source: LoadPlan['lines'],
  plan: LoadPlan,
  { saved, table }: LoadContext,
): AsyncGenerator<readonly LoadLine[]> {
  let row: Uint8Array = new Uint8Array(0);
  const [given, missing] = [new Set<string>(), new Set<string>()];
  const held: LoadLine[] = [];
  const endRow = async (): Promise<LoadLine[]> => {
    const absent = await findAbsent(table, row, [...missing]);
    missing.clear();
    if (absent.length === 0) return held.splice(0);
    const { message } = lacksFields(absent);
    return held.splice(0).map((one) => ('put' in one ? { line: one.line, fault: message } : one));
  };
  for await (const lines of source) {
    if (saved.required.size === 0 || plan.hasCellLines?.() !== true) {
      if (held.length > 0) yield await endRow();
      yield lines;
      continue;
    }
    const check = new RecordCheck(saved);
    const ready: LoadLine[][] = [];
    for (const line of lines) {
      if ('put' in line) {
        const { put } = line;
        if (!equalBytes(put.row, row)) {
          if (held.length > 0) ready.push(await endRow());
          row = put.row;
          given.clear();
        }
        for (const column of put.columns.filter((_, at) => put.values[at] !== undefined)) {
          const { name, needs, isRequired } = check.columnOf(column);
          if (isRequired) given.add(name);
          for (const field of needs) if (!given.has(field)) missing.add(field);
          missing.delete(name);
        }
      }
      held.push(line);
      if (missing.size === 0) ready.push(held.splice(0));
    }
    yield ready.flat();
  }
  if (held.length > 0) yield await endRow();
}
