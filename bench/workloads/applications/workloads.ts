/** The workloads of the part `applications`: what ordinary programs do with an embedded store. */
import type {
  Dataset,
  Filling,
  Operation,
  RowKind,
  Scale,
  Session,
  Timing,
  Turn,
  Workload,
} from '../../harness/run/plan.ts';

const LARGE_VALUE_BYTES = 256 * 1024;
const ROWS_MIN = 100;
const SESSIONS = 30;
const STARTS = 5;
const PROFILES = 'such records with absent fields, text that is not ASCII, and a TTL';
/** By dataset. The others hold texts. */
const ROW_KINDS: Readonly<Record<string, RowKind>> = {
  records: 'people',
  profiles: 'profiles',
  unordered: 'people',
  edited: 'members',
  accounts: 'accounts',
  contended: 'accounts',
  blobs: 'blobs',
};

const fill = (filling: Filling): Turn => ({ kind: 'fill', filling });

/** Returns the datasets. Each begins with a new process and an empty store. */
export function planApplications(timing: Timing, scale: Scale): Dataset[] {
  const dataset = (
    id: string,
    fullRows: number,
    what: string,
    workloads: Workload[],
    valueLength = 100,
  ): Dataset => {
    const rows = Math.max(Math.min(fullRows, ROWS_MIN), Math.round(fullRows * scale.rows));
    const layout = { rows, columns: 1, valueLength, application: ROW_KINDS[id] ?? 'texts' };
    return { id, title: `${rows.toLocaleString('en')} ${what}`, layout, workloads };
  };
  const repeat = (id: string, title: string, operation: Operation, before: Turn[]): Workload => ({
    id,
    title,
    unit: 'op/s',
    warmUp: [...before, { kind: 'repeat', operation, ms: timing.warmMs }],
    turns: Array<Turn>(timing.turns).fill({ kind: 'repeat', operation, ms: timing.turnMs }),
  });
  const fromFiles: Turn[] = [{ kind: 'restart' }, fill('cache')];
  const cached = fill('members-cache');
  const reopened: Turn[] = [{ kind: 'restart' }, cached];
  const transfers = repeat('transfers', 'transfers, 32 at a time', 'transfer', [fill('accounts')]);
  const putsAndReads = [
    puts('people'),
    repeat('gets', 'gets', 'get-person', fromFiles),
    repeat('scans', 'scans of 50', 'scan-people', fromFiles),
  ];
  return [
    dataset('records', 100_000, 'records of eight typed fields', [
      ...putsAndReads,
      {
        id: 'replaces',
        title: 'durable `replace` of each record',
        unit: 'op/s',
        warmUp: fromFiles,
        turns: [fill('replaced-people')],
      },
    ]),
    dataset('profiles', 100_000, PROFILES, putsAndReads),
    dataset('unordered', 100_000, 'such records with keys in no order', [puts('unordered-people')]),
    dataset('edited', 100_000, 'such records with a key of two parts, some updated or deleted', [
      {
        ...puts('edits'),
        title: 'updates and deletes',
        warmUp: [fill('members'), { kind: 'restart' }],
      },
      repeat('gets', 'gets', 'get-member', [cached]),
      repeat('scans', 'scans of 50', 'scan-members', [cached]),
      repeat('reopened-gets', 'gets after a restart', 'get-member', reopened),
      repeat('reopened-scans', 'scans of 50 after a restart', 'scan-members', reopened),
    ]),
    dataset('queue', 100_000, 'finished jobs in a queue', [
      repeat('jobs', 'take the oldest job and add one', 'job', [fill('jobs')]),
    ]),
    dataset('accounts', 10_000, 'accounts', [transfers]),
    dataset('contended', 10, 'accounts', [transfers]),
    dataset('counted', 200_000, 'rows', [repeat('counts', 'counts', 'count', [fill('values')])]),
    dataset(
      'blobs',
      800,
      'values of 256 KiB',
      [puts('values'), repeat('gets', 'gets', 'get', [])],
      LARGE_VALUE_BYTES,
    ),
    dataset('sessions', 100_000, 'rows, or a new store', [
      sessions('unit-test', 'new store: open, 100 puts, get, close', SESSIONS),
      { ...sessions('visit', 'open, get, put, close', SESSIONS), warmUp: [fill('values')] },
      sessions('first-put', 'new process and store: import, open, put', STARTS),
    ]),
  ];
}

function puts(filling: Filling): Workload {
  const turns = [fill(filling)];
  return { id: 'puts', title: 'durable puts', unit: 'op/s', loads: true, warmUp: [], turns };
}

function sessions(session: Session, title: string, count: number): Workload {
  const turns = Array<Turn>(count).fill({ kind: 'session', session });
  return { id: session, title, unit: 'ms', warmUp: [], turns };
}
