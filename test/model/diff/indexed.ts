/** `--indexed`: Cellar's table has an index on f:a, and may differ only as docs/indexes.md says. */
import assert from 'node:assert/strict';
import { declareTable, verifyIndex } from '../../../src/front/index.ts';
import { codecs } from '../../../src/model/index.ts';
import { CellarSide } from './cellar.ts';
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

/** Returns whether a step may erase older versions of f:a, by a TTL or by a delete of one version. */
function mayErase(step, keepsOne: boolean): boolean {
  const inner = step.mutations ?? step.operations ?? step.checks;
  if (inner !== undefined) return inner.some((one) => mayErase(one, keepsOne));
  const names = (columns = []) => columns.some(([f, q]) => f === 'f' && q === 'a');
  if (step.op === 'delete')
    return keepsOne && (names(step.versions) || step.familyVersions?.includes('f') === true);
  const written = step.cells?.map(({ f, q }) => [f, q]) ?? step.amounts ?? step.values;
  return step.ttl !== undefined && names(written);
}

/** Returns the differences without those of cases that first differ by a refusal or after an erasure. */
export function unexplained(round: Round, differences: readonly Difference[]): Difference[] {
  const keepsOne = round.families[0].VERSIONS === '1';
  // A raw scan may show a version's marker twice.
  const others = differences.filter(
    (one) => !('raw' in one.command) || !stepsUpTo(round, one).some((step) => mayErase(step, true)),
  );
  return others.filter(({ caseIndex }) => {
    const first = others.find((one) => one.caseIndex === caseIndex);
    if (JSON.stringify(first.got).includes('index byA')) return false;
    return !stepsUpTo(round, first).some((step) => mayErase(step, keepsOne));
  });
}
