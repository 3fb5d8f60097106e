/** Part of backup_walk.mjs: reads of the past, differences, forks, folders in place, snapshots. */
import path from 'node:path';
import { cellOfJson, linesOf } from './backup_driver.mjs';
import { sameCells } from './backup_model.mjs';
import { ALL, bound, cellar, count, endOf, isoOf, msOf, need, same } from './backup_walk_steps.mjs';

export async function past(walk, dest) {
  const { step, model } = bound(walk);
  const then = walk.somewhere(0.6);
  const read = (title, words, table, tso, options) =>
    step(title, [...words, '--json'], (ran) => walk.judgeRead(ran, table, tso, options));
  await read('scan --as-of TSO', ['scan', 'a', '--as-of', then], 'a', then);
  await read(
    'scan --as-of TIME',
    ['scan', 'ns:b', '--as-of', isoOf(msOf(then))],
    'ns:b',
    endOf(msOf(then)),
  );
  await read(
    'scan --as-of milliseconds',
    ['scan', 'c', '--as-of', msOf(then)],
    'c',
    endOf(msOf(then)),
  );
  await read(
    'scan --as-of --versions --prefix',
    ['scan', 'd', '--as-of', then, '--versions', 'ALL', '--prefix', 'k1'],
    'd',
    then,
    { versions: Infinity, keep: ({ row }) => row === 'k1' },
  );
  await read('get --as-of', ['get', 'a', 'r03', '--as-of', then], 'a', then, {
    keep: ({ row }) => row === 'r03',
  });
  await read(
    'get --as-of of a column',
    ['get', 'd', 'k2', 'f:q1', '--as-of', then, '--versions', '2'],
    'd',
    then,
    {
      versions: 2,
      keep: ({ row, family, qualifier }) => row === 'k2' && family === 'f' && qualifier === 'q1',
    },
  );
  await step('count --as-of', ['count', 'a', '--as-of', then, '--json'], ({ out }) =>
    same(linesOf(out)[0].count, new Set(model.cells('a', then).map(({ row }) => row)).size, 'rows'),
  );
  await step(
    'scan --as-of before the retention is refused',
    ['scan', 'a', '--as-of', '2001-01-01T00:00:00Z'],
    ({ err }) => need(err.includes('SnapshotTooOld'), err),
    { status: 1 },
  );

  const [from, to] = [walk.somewhere(0.4), walk.somewhere(0.8)];
  const changes = (table, a, b, options) =>
    differences(model.cells(table, a, options), model.cells(table, b, options));
  const judgeDiff =
    (wanted) =>
    ({ out }) =>
      same(
        differencesOf(out).map(differenceText).sort(),
        wanted.map(differenceText),
        'differences',
      );
  await step(
    'diff TABLE --from --to',
    ['diff', 'a', '--from', from, '--to', to, '--json', '--versions', '1'],
    judgeDiff(changes('a', from, to)),
    { status: 1 },
  );
  await step(
    'diff TABLE --versions (all, the default)',
    ['diff', 'd', '--from', from, '--to', to, '--json'],
    judgeDiff(changes('d', from, to, { versions: Infinity })),
    { status: 1 },
  );
  // A command on a folder may compact it, and so drop markers. None ran between these commits.
  const [since, until] = [model.commits.at(-60).tso, model.commits.at(-5).tso];
  await step(
    'diff TABLE --raw',
    ['diff', 'd', '--from', since, '--to', until, '--raw', '--json'],
    ({ out }) => {
      const added = new Set(
        differencesOf(out)
          .filter(({ kind }) => kind === 'added')
          .map(differenceText),
      );
      const wanted = differences(model.markers('d', since), model.markers('d', until)).filter(
        ({ kind }) => kind === 'added',
      );
      need(
        wanted.length > 0 && wanted.every((one) => added.has(differenceText(one))),
        'a marker is missing',
      );
    },
    { status: 1 },
  );
  await step(
    'diff of a moment with itself',
    ['diff', 'a', '--from', from, '--to', from],
    ({ out }) => same(out, '0 difference(s)\n', 'out'),
  );

  // ---- Forks ----
  const fork = walk.place1('fork');
  let forkTso = 0n;
  await step('fork', ['fork', fork, '--json'], async ({ out }) => {
    const [report] = linesOf(out);
    forkTso = BigInt(report.tso);
    await walk.judgeStore(fork, forkTso, { prepared: ['keep-1', 'keep-2'] });
  });
  const part = walk.place1('fork');
  await step(
    'fork --tables --without-transactions',
    ['fork', part, '--tables', 'a,d', '--without-transactions', '--json'],
    ({ out }) =>
      walk.judgeStore(part, BigInt(linesOf(out)[0].tso), { tables: ['a', 'd'], prepared: 'none' }),
  );
  await step(
    'fork into a folder that is not empty is refused',
    ['fork', fork],
    ({ err }) => need(err.includes('is not empty'), err),
    { status: 1 },
  );

  // ---- Two stores, backups in place ----
  const same1 = walk.place1('restored');
  await cellar(['restore', dest, same1, '--without-transactions']);
  await step(
    'diff of backups and what was restored of them',
    ['diff', dest, same1],
    ({ out }) => same(out, '0 difference(s)\n', 'out'),
    { isOfStore: false },
  );
  await cellar(['put', 'a', 'new', 'f:n', '1', '--ts', '5', '--data', same1]);
  await step(
    'diff A B',
    ['diff', dest, same1, '--json'],
    ({ out }) =>
      same(
        linesOf(out).map(({ kind, table, after }) => [kind, table, after.row]),
        [['added', 'a', 'new']],
        'differences',
      ),
    { status: 1, isOfStore: false },
  );
  await step(
    'diff A B --visible --versions',
    ['diff', same1, dest, '--visible', '--versions', '1'],
    ({ out }) => need(out.startsWith('- a new f:n timestamp=5, value=1\n'), out),
    { status: 1, isOfStore: false },
  );
  const newest = linesOf((await cellar(['backup', 'list', dest, '--json'])).out);
  const end = BigInt(newest.at(-1).toTso);
  await step(
    'at BACKUPS scan',
    ['at', dest, 'scan', 'a', '--json'],
    (ran) => walk.judgeRead(ran, 'a', end),
    { isOfStore: false },
  );
  const between = model.commits
    .map(({ tso }) => tso)
    .filter((tso) => tso > BigInt(newest[0].toTso) && tso < end);
  const moment = between[between.length >> 1] ?? end;
  await step(
    'at BACKUPS --as-of get',
    ['at', dest, '--as-of', moment, 'get', 'a', 'r02', '--json'],
    (ran) => walk.judgeRead(ran, 'a', moment, { keep: ({ row }) => row === 'r02' }),
    { isOfStore: false },
  );
  await step(
    'at BACKUPS --id count',
    ['at', dest, '--id', newest[0].id, 'count', 'ns:b', '--json'],
    ({ out }) =>
      same(
        linesOf(out)[0].count,
        new Set(model.cells('ns:b', BigInt(newest[0].toTso)).map(({ row }) => row)).size,
        'rows',
      ),
    { isOfStore: false },
  );
  await step(
    'at one BACKUP scan',
    ['at', path.join(dest, newest[0].id), 'scan', 'd', '--json'],
    (ran) => walk.judgeRead(ran, 'd', BigInt(newest[0].toTso)),
    { isOfStore: false },
  );
  const out = walk.place1('export');
  await step(
    'at BACKUPS --as-of export',
    ['at', dest, '--as-of', moment, 'export', '--all', out, '--format', 'jsonl'],
    () => walk.judgeExport(out, { tso: moment }),
    { isOfStore: false },
  );
  await step(
    'at BACKUPS put is refused',
    ['at', dest, 'put', 'a', 'x', 'f:n', '1'],
    ({ err }) => need(err.includes('read only'), err),
    { status: 1, isOfStore: false },
  );
  const here = (title, words, table, tso, options) =>
    step(title, [...words, '--json'], (ran) => walk.judgeRead(ran, table, tso, options), {
      isOfStore: false,
    });
  await here(
    'at the store --as-of scan',
    ['at', walk.dir, '--as-of', then, 'scan', 'c'],
    'c',
    then,
  );
  await here(
    'at the store --as-of get',
    ['at', walk.dir, '--as-of', isoOf(msOf(then)), 'get', 'a', 'r01'],
    'a',
    endOf(msOf(then)),
    { keep: ({ row }) => row === 'r01' },
  );
  await step(
    'at the store put is refused',
    ['at', walk.dir, 'put', 'a', 'x', 'f:n', '1'],
    ({ err }) => need(/read only|read it through/.test(err), err),
    { status: 1, isOfStore: false },
  );

  // ---- Snapshots ----
  let cut = 0n;
  await step(
    'snapshot create',
    ['snapshot', 'create', 'monday', 'a', 'd', '--json'],
    ({ out: text }) => same(linesOf(text)[0].created, true, 'created'),
  );
  await step('snapshot list', ['snapshot', 'list', 'mon.*', '--json'], ({ out: text }) => {
    const [found] = linesOf(text);
    cut = BigInt(found.tso);
    same([found.name, found.tables], ['monday', ['a', 'd']], 'the snapshot');
  });
  await step(
    'snapshot clone',
    ['snapshot', 'clone', 'monday', 'a=a_clone', 'd=d_clone'],
    async () => {
      sameCells(await walk.read('a_clone', ['--versions', '1']), model.cells('a', cut), 'a_clone');
      sameCells(await walk.read('d_clone', ['--versions', '1']), model.cells('d', cut), 'd_clone');
    },
  );
  await step('snapshot delete', ['snapshot', 'delete', 'monday'], async () => {
    same((await cellar(['snapshot', 'list', '--data', walk.dir])).out, '', 'snapshots');
  });
}

export const keyOf = ({ row, family, qualifier, ts, type }) =>
  JSON.stringify([row, family, qualifier, ts, type]);

export const differencesOf = (out) =>
  linesOf(out).map(({ kind, before, after }) => ({
    kind,
    ...(before === undefined ? {} : { before: cellOfJson(before) }),
    ...(after === undefined ? {} : { after: cellOfJson(after) }),
  }));

/** As `cellar diff` tells them. */
export function differences(before, after) {
  const old = new Map(before.map((cell) => [keyOf(cell), cell]));
  const now = new Map(after.map((cell) => [keyOf(cell), cell]));
  const all = [...new Map([...before, ...after].map((cell) => [keyOf(cell), cell])).values()];
  return all
    .flatMap((cell) => {
      const [a, b] = [old.get(keyOf(cell)), now.get(keyOf(cell))];
      if (a === undefined) return [{ kind: 'added', after: b }];
      if (b === undefined) return [{ kind: 'removed', before: a }];
      return a.value === b.value ? [] : [{ kind: 'changed', before: a, after: b }];
    })
    .sort((a, b) => (differenceText(a) < differenceText(b) ? -1 : 1));
}

export function differenceText({ kind, before, after }) {
  const plain = (cell) =>
    cell === undefined || cell === null
      ? null
      : [cell.row, cell.family, cell.qualifier, cell.ts, cell.type, cell.value ?? ''];
  return JSON.stringify([kind, plain(before), plain(after)]);
}

// ---- The log and the feed ---------------------------------------------------------------------------------------------------
