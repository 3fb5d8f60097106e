/** Part of backup_walk.mjs: backups, restores, merging and deleting. */
import { existsSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { linesOf } from './backup_driver.mjs';
import { sameCells } from './backup_model.mjs';
import { ALL, bound, cellar, endOf, isoOf, msOf, need, same } from './backup_walk_steps.mjs';

export async function backups(walk) {
  const { step, model } = bound(walk);
  const dest = walk.backups;
  const made = [];
  const create = async (title, words, into = dest, check = () => undefined) => {
    let summary = null;
    await step(
      `backup create ${title}`,
      ['backup', 'create', into, ...words, '--json'],
      ({ out }) => {
        [summary] = linesOf(out);
        need(summary.created === true, out);
        check(summary);
      },
    );
    if (into === dest && summary !== null) made.push(summary);
    return summary;
  };
  const judged = async (into, asOf, options = {}, words = []) => {
    const dir = walk.place1('restored');
    const { status, err } = await cellar(['restore', into, dir, '--as-of', asOf, ...words]);
    need(status === 0, `restore: ${err}`);
    await walk.judgeStore(dir, BigInt(asOf), options);
    rmSync(dir, { recursive: true });
  };
  const full = await create('(full)', [], dest, ({ kind, all, linked, prepared }) => {
    same([kind, all, linked], ['full', true, false], 'kind, all, linked');
    same(
      prepared.map(({ label }) => label).filter((label) => label.startsWith('keep')),
      ['keep-1', 'keep-2'],
      'prepared',
    );
  });
  await step(
    'backup create --incremental without a chain is refused',
    ['backup', 'create', walk.place1('none'), '--incremental'],
    ({ err }) => need(err.includes('BackupException'), err),
    { status: 1 },
  );
  await walk.wait(30);
  const one = await create(
    '--incremental',
    ['--incremental'],
    dest,
    ({ kind, parentId, fromTso }) =>
      same([kind, parentId, fromTso], ['incremental', full.id, full.toTso], 'kind, parent, from'),
  );
  await walk.wait(30);
  await create('--incremental --parallel --bandwidth', [
    '--incremental',
    '--parallel',
    '3',
    '--bandwidth',
    '50M',
  ]);
  const some = walk.place1('backups');
  const ofSome = await create('--tables', ['--tables', 'd,a'], some, ({ all, tables }) =>
    same([all, [...tables].sort()], [false, ['a', 'd']], 'all, tables'),
  );
  await create('--tables --incremental', ['--tables', 'd,a', '--incremental'], some);
  const linked = walk.place1('backups');
  const withLinks = await create('--link', ['--link'], linked, (summary) =>
    same(summary.linked, true, 'linked'),
  );
  const alone = walk.place1('backups');
  const standalone = await create(
    '--standalone --parallel 1',
    ['--standalone', '--parallel', '1'],
    alone,
  );
  await step(
    'backup create --incremental on a standalone one is refused',
    ['backup', 'create', alone, '--incremental'],
    ({ err }) => need(err.includes('BackupException'), err),
    { status: 1 },
  );
  const slow = walk.place1('backups');
  const beganMs = Date.now();
  await create(
    '--bandwidth',
    ['--standalone', '--bandwidth', '60k', '--tables', 'a', '--parallel', '1'],
    slow,
    ({ bytes }) =>
      need(
        Date.now() - beganMs >= (bytes / (60 * 1024)) * 1000 * 0.7,
        `${bytes} bytes in ${Date.now() - beganMs} ms`,
      ),
  );
  await step(
    'backup list',
    ['backup', 'list', dest, '--json'],
    ({ out }) =>
      same(
        linesOf(out).map(({ id }) => id),
        made.map(({ id }) => id),
        'ids',
      ),
    { isOfStore: false },
  );
  await step(
    'backup list (text)',
    ['backup', 'list', dest],
    ({ out }) =>
      need(out.startsWith(`${full.id}: full, at `) && out.includes('prepared transaction(s)'), out),
    { isOfStore: false },
  );
  await step(
    'backup describe',
    ['backup', 'describe', dest, one.id],
    ({ out }) => need(out.includes(`hangs on    ${full.id}`) && out.includes('keep-1'), out),
    { isOfStore: false },
  );
  await step(
    'backup describe of a linked one',
    ['backup', 'describe', linked, withLinks.id],
    ({ out }) => need(out.includes('its files are links to those of the store'), out),
    { isOfStore: false },
  );
  await step(
    'backup verify',
    ['backup', 'verify', dest],
    ({ out }) => need(out.includes('is intact'), out),
    { isOfStore: false },
  );
  await step(
    'backup verify ID --quick',
    ['backup', 'verify', dest, one.id, '--quick', '--json'],
    ({ out }) => same(linesOf(out)[0].ok, true, 'ok'),
    { isOfStore: false },
  );
  await step(
    'verify of backups',
    ['verify', dest],
    ({ out }) => need(out.includes('is intact'), out),
    { isOfStore: false },
  );

  // ---- Restores into new folders ----
  const restored = async (title, from, words, judge, status = 0) => {
    const dir = walk.place1('restored');
    await step(
      `restore ${title}`,
      ['restore', from, dir, ...words, '--json'],
      async ({ out }) => {
        const [report] = linesOf(out);
        await judge(dir, report);
      },
      { isOfStore: false, status },
    );
    rmSync(dir, { recursive: true, force: true });
  };
  const last = made.at(-1);
  const keep = ['keep-1', 'keep-2'];
  await restored('(the newest)', dest, [], (dir, { tso }) => {
    same(tso, last.toTso, 'as of');
    return walk.judgeStore(dir, BigInt(tso), { prepared: keep });
  });
  const covered = model.commits
    .map(({ tso }) => tso)
    .filter((tso) => tso > BigInt(full.toTso) && tso <= BigInt(last.toTso));
  need(covered.length > 4, 'the writers wrote between the backups');
  for (const part of [0.2, 0.6]) {
    const tso = covered[Math.floor(part * covered.length)];
    await restored('--as-of TSO', dest, ['--as-of', tso], (dir, report) => {
      same(report.tso, String(tso), 'as of');
      return walk.judgeStore(dir, tso, { prepared: keep });
    });
  }
  const ms = msOf(covered[covered.length >> 1]);
  await restored('--as-of TIME', dest, ['--as-of', isoOf(ms)], (dir) =>
    walk.judgeStore(dir, endOf(ms), { prepared: keep }),
  );
  await restored('--versions of every cell (versions ALL)', dest, ['--as-of', covered[1]], (dir) =>
    walk.judgeStore(dir, covered[1], { tables: ['d'], versions: 1000 }),
  );
  await restored('--id', dest, ['--id', full.id], (dir, { tso }) =>
    walk.judgeStore(dir, BigInt(tso), { prepared: keep }),
  );
  await restored(
    '--tables --rename --without-transactions',
    dest,
    ['--tables', 'a,d', '--rename', 'a=b2', 'd=d2', '--without-transactions'],
    (dir, { tso }) =>
      walk.judgeStore(dir, BigInt(tso), {
        tables: ['a', 'd'],
        names: { a: 'b2', d: 'd2' },
        prepared: 'none',
      }),
  );
  await restored('--without-transactions', dest, ['--without-transactions'], (dir, { tso }) =>
    walk.judgeStore(dir, BigInt(tso), { prepared: 'none' }),
  );
  await restored(
    '--restamp --without-transactions',
    dest,
    ['--restamp', '--without-transactions'],
    (dir, { tso }) => walk.judgeStore(dir, BigInt(tso), { prepared: 'none' }),
  );
  await restored(
    '--parallel --bandwidth',
    dest,
    ['--parallel', '3', '--bandwidth', '20M'],
    (dir, { tso }) => walk.judgeStore(dir, BigInt(tso), { prepared: keep }),
  );
  await restored('of linked files', linked, [], (dir, { tso }) =>
    walk.judgeStore(dir, BigInt(tso)),
  );
  await restored(
    'of a standalone one',
    alone,
    [],
    (dir, { tso }) => (same(tso, standalone.toTso, 'as of'), walk.judgeStore(dir, BigInt(tso))),
  );
  await restored(
    'of chosen tables’ backups',
    some,
    ['--id', ofSome.id, '--without-transactions'],
    (dir, { tso }) => walk.judgeStore(dir, BigInt(tso), { tables: ['a', 'd'] }),
  );
  await step(
    'restore as of what no backup covers is refused',
    ['restore', dest, walk.place1('none'), '--as-of', '2001-01-01T00:00:00Z'],
    ({ err }) => need(err.includes('covers'), err),
    { status: 1, isOfStore: false },
  );

  // ---- Restores into the store at work ----
  const names = Object.fromEntries(ALL.map((table) => [table, `${table}_then`]));
  const rename = Object.entries(names).map(([from, to]) => `${from}=${to}`);
  const then = covered[covered.length >> 1];
  const judgeHere = async (tables, tso, as = names) => {
    for (const table of tables)
      sameCells(
        await walk.read(as[table], ['--versions', '1']),
        model.cells(table, tso),
        as[table],
      );
  };
  await step(
    'restore into the store, its own labels: refused',
    ['restore', dest, '--rename', ...rename],
    ({ err }) => need(err.includes('this store knows its label or id'), err),
    { status: 1 },
  );
  await step(
    'restore into the store --as-of --rename --without-transactions',
    [
      'restore',
      dest,
      '--as-of',
      then,
      '--tables',
      ALL.join(),
      '--rename',
      ...rename,
      '--without-transactions',
    ],
    () => judgeHere(ALL, then),
  );
  await step(
    'restore over a table without --overwrite is refused',
    ['restore', dest, '--tables', 'd', '--rename', 'd=d_then', '--without-transactions'],
    ({ err }) => need(err.includes('exists already'), err),
    { status: 1 },
  );
  await step(
    'restore --overwrite',
    [
      'restore',
      dest,
      '--tables',
      'd',
      '--rename',
      'd=d_then',
      '--overwrite',
      '--without-transactions',
    ],
    () => judgeHere(['d'], BigInt(last.toTso)),
  );
  await step(
    'restore --overwrite --restamp',
    [
      'restore',
      dest,
      '--tables',
      'd',
      '--rename',
      'd=d_then',
      '--overwrite',
      '--restamp',
      '--without-transactions',
      '--as-of',
      then,
    ],
    () => judgeHere(['d'], then),
  );
  await step(
    'restore DEST DIR, DIR being the store',
    [
      'restore',
      dest,
      walk.dir,
      '--tables',
      'a',
      '--rename',
      'a=a_dir',
      '--without-transactions',
      '--bandwidth',
      '50M',
      '--parallel',
      '1',
    ],
    async () =>
      sameCells(
        await walk.read('a_dir', ['--versions', '1']),
        model.cells('a', BigInt(last.toTso)),
        'a_dir',
      ),
    { isOfStore: false },
  );

  // ---- Merging and deleting ----
  await step(
    'backup merge of what does not follow is refused',
    ['backup', 'merge', dest, made[0].id, made[2].id],
    ({ err }) => need(err.includes('BackupException'), err),
    { status: 1, isOfStore: false },
  );
  await step(
    'backup merge',
    ['backup', 'merge', dest, made[1].id, made[2].id, '--json'],
    async ({ out }) => {
      const [merged] = linesOf(out);
      same(
        [merged.merged, merged.fromTso, merged.toTso],
        [true, made[1].fromTso, made[2].toTso],
        'merged',
      );
      await judged(dest, String(covered[covered.length >> 2]), { prepared: keep });
      await judged(dest, made[2].toTso, { prepared: keep });
    },
    { isOfStore: false },
  );
  await create('--incremental after a merge', ['--incremental']);
  await step(
    'backup delete of what others hang on is refused',
    ['backup', 'delete', dest, full.id],
    ({ err }) => need(err.includes('depend(s) on backup'), err),
    { status: 1 },
  );
  await step('backup delete', ['backup', 'delete', dest, made.at(-1).id], async ({ out }) => {
    need(out.includes(`Deleted ${made.at(-1).id}`), out);
    await judged(dest, made[2].toTso, { prepared: keep });
  });
  const second = await create('(full, again)', []);
  await step('backup prune --keep an age', ['backup', 'prune', dest, '--keep', '1h'], ({ out }) =>
    need(out.includes('Nothing to delete'), out),
  );
  await step(
    'backup prune --keep N',
    ['backup', 'prune', dest, '--keep', '1', '--json'],
    async ({ out }) => {
      need(
        linesOf(out).some(({ id }) => id === full.id),
        out,
      );
      same(await listed(dest), [second.id], 'what is left');
      await judged(dest, second.toTso, { prepared: keep });
    },
  );
  await create('--incremental after pruning', ['--incremental']);
  await step(
    'backup delete --cascade',
    ['backup', 'delete', some, ofSome.id, '--cascade', '--json'],
    async ({ out }) => {
      same(linesOf(out).length, 2, 'deleted');
      same(await listed(some), [], 'what is left');
    },
  );

  // ---- Damage ----
  const [victim] = filesBelow(path.join(dest, second.id)).filter(
    (file) => !file.endsWith('backup.json'),
  );
  const bytes = readFileSync(victim);
  writeFileSync(
    victim,
    Buffer.from(bytes.map((byte, i) => (i === bytes.length >> 1 ? byte ^ 4 : byte))),
  );
  await step(
    'backup verify of a flipped bit',
    ['backup', 'verify', dest],
    ({ out }) => need(out.includes('is damaged'), out),
    { status: 1, isOfStore: false },
  );
  const never = walk.place1('never');
  await step(
    'restore of a flipped bit is refused',
    ['restore', dest, never],
    ({ err }) => {
      need(err.includes('CorruptionException'), err);
      need(!existsSync(never) && !existsSync(`${never}.restoring`), 'something was left');
    },
    { status: 1, isOfStore: false },
  );
  writeFileSync(victim, bytes);
  return dest;
}

export const listed = async (dest) =>
  linesOf((await cellar(['backup', 'list', dest, '--json'])).out).map(({ id }) => id);

export function filesBelow(dir) {
  return readdirSync(dir, { recursive: true })
    .map((name) => path.join(dir, name))
    .filter((file) => statSync(file).isFile() && statSync(file).size > 100);
}

// ---- The past, forks, folders in place ------------------------------------------------------------------------------------
