/** Judges a store's health. `/health`, `/api/status` and the metrics all report this one judgement. */
import { StoreConnection } from '../../embedded/index.ts';
import { listStalls } from '../../tools/migration/index.ts';
import { FOR_SPACE, readIndexes } from '../../base/model/index.ts';
import type { Chore, Connection, StoreStatus } from '../../base/model/index.ts';

export interface Health {
  /** `read-only`: writes are refused until an operator acts. `degraded`: it serves, with problems. */
  readonly status: 'ok' | 'degraded' | 'read-only';
  /** Most serious first; empty if the status is `ok`. */
  readonly problems: readonly string[];
}

const DAMAGED_FILES_SHOWN_MAX = 10;

export function judgeHealth(connection: Connection, status: StoreStatus): Health {
  const { fatal, flushFailure, logFailure, transactions, damagedFiles = [] } = status;
  const store = connection instanceof StoreConnection ? connection : null;
  const oracle = store?.service.oracle;
  const refusal = oracle?.refusal()?.message ?? null;
  // The oracle retries saving its state, so that refusal ends when the disk has space again.
  const isTemporary = refusal !== null && oracle?.snapshot().reason === 'STATE_NOT_SAVED';
  const stopped = fatal ?? (isTemporary ? null : refusal);
  const hidden = damagedFiles.length - DAMAGED_FILES_SHOWN_MAX;
  const problems = [
    stopped,
    isTemporary ? refusal : null,
    logFailure === undefined ? null : `the WAL cannot grow: ${logFailure}`,
    flushFailure === undefined ? null : `flushes fail: ${flushFailure}`,
    describeShortage(status.chores),
    transactions?.damage,
    ...(store === null ? [] : listStalls(store).map(({ message }) => message)),
    ...damagedFiles.slice(0, DAMAGED_FILES_SHOWN_MAX).map((text) => `damaged store file: ${text}`),
    hidden > 0 ? `${hidden} more store files are damaged` : null,
    ...(store === null ? [] : describeUnenforced(store)),
    ...(store?.service.feed.warnings() ?? []),
    ...(status.backup?.warnings ?? []),
  ].filter((problem) => typeof problem === 'string');
  if (stopped !== null) return { status: 'read-only', problems };
  return { status: problems.length === 0 ? 'ok' : 'degraded', problems };
}

function describeUnenforced({ service }: StoreConnection): string[] {
  return [...service.catalog.tables()].flatMap(({ name, schema }) =>
    readIndexes(schema)
      .filter((index) => index.isUnique && index.state !== 'ready')
      .map(
        (index) =>
          `the unique index ${index.name} of table ${name} is ${index.state}, and may accept duplicates: unless its build is running, run cellar index ${name} --rebuild`,
      ),
  );
}

function describeShortage(chores: readonly Chore[]): string | null {
  const [first, ...others] = chores.filter(({ waitsFor }) => waitsFor?.endsWith(FOR_SPACE));
  if (first === undefined) return null;
  const more = others.length === 0 ? '' : `, and ${others.length} more chores wait for space`;
  return `the chore ${first.kind} ${first.target} waits for ${first.waitsFor}${more}`;
}
