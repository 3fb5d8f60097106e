/** The workloads of the part `applications`: what ordinary programs do with an embedded store. */
import { RESTARTS } from '../../harness/run/plan.ts';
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

export const SCAN_ROWS = 50;
const LARGE_VALUE_BYTES = 256 * 1024;
const ROWS_MIN = 100;
const SESSIONS = 30;
const STARTS = 5;
/** The first reads after a restart cover this share of the rows. */
const FIRST_SHARE = 1 / 5;
const PROFILES = 'records with absent fields, text that is not ASCII, and a TTL';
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
  const rowsOf = (fullRows: number): number =>
    Math.max(Math.min(fullRows, ROWS_MIN), Math.round(fullRows * scale.rows));
  const dataset = (id: string, rows: number, what: string, workloads: Workload[]): Dataset => {
    const application = ROW_KINDS[id] ?? 'texts';
    const valueLength = application === 'blobs' ? LARGE_VALUE_BYTES : 100;
    const layout = { rows, columns: 1, valueLength, application };
    return { id, title: `${rows.toLocaleString('en')} ${what}`, layout, workloads };
  };
  const repeat = (id: string, title: string, operation: Operation, before: Turn[]): Workload => ({
    id,
    title,
    unit: 'op/s',
    warmUp: [...before, { kind: 'repeat', operation, ms: timing.warmMs }],
    turns: Array<Turn>(timing.turns).fill({ kind: 'repeat', operation, ms: timing.turnMs }),
  });
  const [records, blobs] = [rowsOf(100_000), rowsOf(800)];
  const fromFiles: Turn[] = [{ kind: 'restart' }, fill('cache')];
  // Cellar fills its pages in the second pass, which would not fit the timed warm-up.
  const warmed = [...fromFiles, fill('cache')];
  const cached = [fill('members-cache'), fill('members-cache')];
  const reopened: Turn[] = [{ kind: 'restart' }, ...cached];
  const transfers = repeat('transfers', 'transfers, 32 at a time', 'transfer', [fill('accounts')]);
  const putsAndReads = [
    puts('people'),
    repeat('gets', 'gets, warm', 'get-person', warmed),
    firstGets('get-person', records),
    repeat('scans', 'scans of 50, warm', 'scan-people', warmed),
    firstScans('scan-people', records),
  ];
  const replaces = { id: 'replaces', title: 'durable `replace` of each record' };
  const edits = { ...puts('edits'), title: 'updates and deletes' };
  return [
    dataset('records', records, 'records of eight typed fields', [
      ...putsAndReads,
      { ...replaces, unit: 'op/s', warmUp: fromFiles, turns: [fill('replaced-people')] },
    ]),
    dataset('unordered', records, 'such records with keys in no order', [puts('unordered-people')]),
    dataset('edited', records, 'such records with a key of two parts, some updated or deleted', [
      { ...edits, warmUp: [fill('members'), { kind: 'restart' }] },
      repeat('gets', 'gets, warm', 'get-member', cached),
      repeat('scans', 'scans of 50, warm', 'scan-members', cached),
      repeat('reopened-gets', 'gets from two files, warm', 'get-member', reopened),
      firstGets('get-member', records),
      repeat('reopened-scans', 'scans of 50 from two files, warm', 'scan-members', reopened),
      firstScans('scan-members', records),
    ]),
    dataset('profiles', records, PROFILES, putsAndReads),
    dataset('queue', records, 'finished jobs in a queue', [
      repeat('jobs', 'take the oldest job and add one', 'job', [fill('jobs')]),
    ]),
    dataset('accounts', rowsOf(10_000), 'accounts', [transfers]),
    dataset('contended', rowsOf(10), 'accounts', [transfers]),
    dataset('counted', rowsOf(200_000), 'rows', [
      { ...repeat('counts', 'counts, warm', 'count', [fill('values')]), loads: true },
      first('first-count', 'count', 'count', 1),
    ]),
    dataset('blobs', blobs, 'values of 256 KiB', [
      puts('values'),
      repeat('gets', 'gets, warm', 'get', [fill('values-cache'), fill('values-cache')]),
      firstGets('get', blobs),
    ]),
    dataset('sessions', records, 'rows, or a new store', [
      sessions('unit-test', 'new store: open, 100 puts, get, close', SESSIONS),
      { ...sessions('visit', 'open, get, put, close', SESSIONS), warmUp: [fill('values')] },
      sessions('first-put', 'new process and store: import, open, put', STARTS),
    ]),
  ];
}

function first(id: string, what: string, operation: Operation, count: number): Workload {
  const turns = Array<Turn>(RESTARTS).fill({ kind: 'first-reads', operation, count });
  return { id, title: `first ${what} after a restart`, unit: 'op/s', warmUp: [], turns };
}

function firstGets(operation: Operation, rows: number): Workload {
  const count = Math.ceil(rows * FIRST_SHARE);
  return first('first-gets', `${count.toLocaleString('en')} gets`, operation, count);
}

function firstScans(operation: Operation, rows: number): Workload {
  const count = Math.ceil((rows * FIRST_SHARE) / SCAN_ROWS);
  return first('first-scans', `${count.toLocaleString('en')} scans`, operation, count);
}

function puts(filling: Filling): Workload {
  const turns = [fill(filling)];
  return { id: 'puts', title: 'durable puts', unit: 'op/s', loads: true, warmUp: [], turns };
}

function sessions(session: Session, title: string, count: number): Workload {
  const turns = Array<Turn>(count).fill({ kind: 'session', session });
  return { id: session, title, unit: 'ms', warmUp: [], turns };
}
