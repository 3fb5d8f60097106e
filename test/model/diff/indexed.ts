/** `--indexed`: Cellar's table has an index on f:a, and may differ only as docs/indexes.md says. */
import assert from 'node:assert/strict';
import { declareTable, verifyIndex } from '../../../src/records/index.ts';
import { codecs } from '../../../src/base/model/index.ts';
import { CellarSide } from './cellar.ts';
import { sameAnswer } from './commands.ts';
import { stepsUpTo } from './round.ts';
import type { Difference, Round } from './round.ts';

export class IndexedSide extends CellarSide {
  override async create(name, families, splits) {
    await super.create(name, families, splits);
    const indexes = { byA: { on: ['a'] } };
    await declareTable(await this.open(), {
      name,
      family: 'f',
      fields: { a: codecs.bytes },
      indexes,
    });
  }

  override async run(name, lanes) {
    const answers = await super.run(name, lanes);
    const { missing } = await verifyIndex(await this.open(), name, 'byA');
    assert.equal(missing, 0, 'records lack their index entry');
    return answers;
  }
}

/** Returns false for the attributes and events that an index may refuse. */
export const takesIndex = ({ families: [f], events }: Round): boolean =>
  !('MIN_VERSIONS' in f || 'NEW_VERSION_BEHAVIOR' in f) &&
  events.every(({ op }) => op !== 'load' && op !== 'alter');

const partsOf = (step) =>
  (step.mutations ?? step.operations ?? step.checks)?.flatMap(partsOf) ?? [step];
const rowsOf = (step) => partsOf(step).flatMap(({ row, rows }) => rows ?? row);

/** Returns whether a step may erase older versions of f:a, by a TTL or by a delete of one version. */
function mayErase(step, keepsOne: boolean): boolean {
  const names = (columns = []) => columns.some(([f, q]) => f === 'f' && q === 'a');
  if (step.op === 'delete')
    return keepsOne && (names(step.versions) || step.familyVersions?.includes('f') === true);
  const written = step.cells?.map(({ f, q }) => [f, q]) ?? step.amounts ?? step.values;
  return step.ttl !== undefined && names(written);
}

/** Returns whether other cells in these rows can account for the difference. */
function isDueTo(rows: readonly string[], { command, want, got }: Difference): boolean {
  if (command.op !== 'scan') return rowsOf(command).some((row) => rows.includes(row));
  // With a limit or a filter, one row can decide whether the next is returned.
  if ('limit' in command || 'filter' in command) return rows.length > 0;
  const rest = (answer) =>
    Array.isArray(answer) ? answer.filter(([[row]]) => !rows.includes(row)) : answer;
  return sameAnswer(rest(want), rest(got));
}

/** Returns the differences that are not due to a row with a refused write or an erasure. */
export function unexplained(round: Round, differences: readonly Difference[]): Difference[] {
  const keepsOne = round.families[0].VERSIONS === '1';
  const refusedRows = round.cases.map((): string[] => []);
  return differences.filter((one) => {
    const refused = refusedRows[one.caseIndex];
    if (JSON.stringify(one.got).includes('index byA')) refused.push(...rowsOf(one.command));
    // In any family, a raw scan may show a version's marker twice.
    const erasures = stepsUpTo(round, one)
      .flatMap(partsOf)
      .filter((step) => mayErase(step, keepsOne || 'raw' in one.command));
    return !isDueTo([...refused, ...erasures.flatMap(rowsOf)], one);
  });
}
