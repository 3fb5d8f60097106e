/** Part of backup_walk.mjs: the log, its archive and replay, the change feed. */
import path from 'node:path';
import { linesOf, runCli } from './backup_driver.mjs';
import { keyOf } from './backup_walk_past.mjs';
import { bound, cellar, count, need, same } from './backup_walk_steps.mjs';

export async function log(walk, dest) {
  const { step, model } = bound(walk);
  await step('wal archive --on', ['wal', 'archive', '--on', '--json'], ({ out }) =>
    need(
      linesOf(out)[0].needs.some(({ owner }) => owner === 'wal archive'),
      out,
    ),
  );
  await step('wal archive', ['wal', 'archive'], ({ out }) =>
    need(/needed {4}above \d+ by wal archive/.test(out), out),
  );
  await step('wal verify', ['wal', 'verify'], ({ out }) =>
    need(out.endsWith('The log is intact\n'), out),
  );
  // The log reaches back to the first backup that is left.
  const first = model.commits.map(({ tso }) => tso).filter((tso) => tso > BigInt(walk.logFrom));
  const [from, to] = [first[Math.floor(first.length * 0.3)], first[Math.floor(first.length * 0.7)]];
  const between = (table, low = from, high = to) =>
    model.written(high).filter((cell) => cell.tso >= low && cell.table === table);
  await step(
    'wal dump --from --to --cells',
    ['wal', 'dump', '--from', from, '--to', to, '--cells', '--json'],
    ({ out }) => {
      const lines = linesOf(out);
      const wanted = new Set(
        model.commits.filter(({ tso }) => tso >= from && tso <= to).map(({ tso }) => String(tso)),
      );
      const found = new Set(lines.map(({ tso }) => String(tso)));
      need(
        [...wanted].every((tso) => found.has(tso)),
        'a commit is missing',
      );
      need(
        lines.every(({ tso }) => BigInt(tso) >= from && BigInt(tso) <= to),
        'a record lies outside',
      );
    },
  );
  await step('wal dump --limit', ['wal', 'dump', '--from', from, '--limit', '3'], ({ out }) =>
    same(out.trimEnd().split('\n').length, 3, 'records'),
  );

  const latest = (cells) => {
    const byKey = new Map(cells.map((cell) => [keyOf(cell), cell]));
    return [...byKey.values()]
      .filter(({ type }) => type === 'Put')
      .map(({ row, family, qualifier, ts, type, value }) => ({
        row,
        family,
        qualifier,
        ts,
        type,
        value,
      }));
  };
  const missing = (found, wanted) => {
    const keys = new Set(found.map((cell) => JSON.stringify(cell)));
    return wanted.find((cell) => !keys.has(JSON.stringify(cell)));
  };
  // Larger transactions lie in files; the replay says how many.
  const logged = (cells) => cells.filter(({ row }) => !row.startsWith('p'));
  const judgeReplay = async (table, wanted) => {
    const found = logged((await walk.read(table, ['--raw'])).filter(({ type }) => type === 'Put'));
    const lost = missing(found, wanted);
    need(lost === undefined, `${table} lacks ${JSON.stringify(lost)}`);
    const stranger = missing(wanted, found);
    need(stranger === undefined, `${table} has ${JSON.stringify(stranger)}`);
  };
  await makeTables(walk, ['w1', 'w2', 'w3']);
  await step(
    'wal replay of the store --from --to --tables --rename',
    [
      'wal',
      'replay',
      walk.dir,
      '--from',
      from,
      '--to',
      to,
      '--tables',
      'a',
      '--rename',
      'a=w1',
      '--json',
    ],
    async ({ out }) => {
      const [report] = linesOf(out);
      need(report.commits > 0, out);
      need(walk.place === 'folder' || report.inFiles > 0, 'staged transactions are not told');
      await judgeReplay('w1', latest(logged(between('a'))));
    },
  );
  const [older, newer] = linesOf((await cellar(['backup', 'list', dest, '--json'])).out);
  await step(
    'wal replay of backups',
    ['wal', 'replay', dest, '--tables', 'd', '--rename', 'd=w2'],
    () =>
      judgeReplayOfBackups(
        walk,
        'w2',
        latest(between('d', BigInt(older.toTso) + 1n, BigInt((newer ?? older).toTso))),
      ),
  );
  const hfiles = walk.place1('hfiles');
  await step(
    'wal replay --hfiles',
    [
      'wal',
      'replay',
      walk.dir,
      '--from',
      from,
      '--to',
      to,
      '--tables',
      'a',
      '--hfiles',
      hfiles,
      '--json',
    ],
    async ({ out }) => {
      need(linesOf(out)[0].cells > 0, out);
      const loaded = await cellar([
        'import',
        path.join(hfiles, 'default', 'a'),
        '--table',
        'w3',
        '--data',
        walk.dir,
      ]);
      need(loaded.status === 0, loaded.err);
      await judgeReplay('w3', latest(logged(between('a'))));
    },
  );
  const backed = walk.place1('hfiles');
  await step(
    'wal replay of backups --hfiles',
    ['wal', 'replay', dest, '--tables', 'a', '--hfiles', backed],
    undefined,
    { isOfStore: false },
  );

  await step(
    'changes --from --to --table',
    ['changes', '--from', from, '--to', to + 1n, '--table', 'a,d'],
    ({ out }) => judgeChanges(model, out, from, to),
  );
  for (const format of ['debezium', 'doris', 'cloudevents']) {
    await step(
      `changes --format ${format}`,
      ['changes', '--from', from, '--to', to + 1n, '--table', 'a', '--format', format],
      ({ out }) =>
        need(
          linesOf(out).length >=
            model.commits.filter(
              ({ tso, op }) => tso >= from && tso <= to && op.kind === 'move' && op.from[0] === 'a',
            ).length,
          'lines are missing',
        ),
    );
  }
  await step(
    'changes --mode --encoding',
    [
      'changes',
      '--from',
      from,
      '--to',
      to + 1n,
      '--table',
      'a',
      '--mode',
      'APPEND_ONLY',
      '--encoding',
      'base64',
    ],
    ({ out }) =>
      need(
        linesOf(out).every(({ type }) => type === undefined || type === 'Put'),
        'more than puts',
      ),
  );
  await follow(walk, from);
  await step('wal archive --off', ['wal', 'archive', '--off', '--json'], ({ out }) =>
    need(
      linesOf(out)[0].needs.every(({ owner }) => owner !== 'wal archive'),
      out,
    ),
  );
}

export const judgeReplayOfBackups = async (walk, table, wanted) => {
  const found = await walk.read(table, ['--raw']);
  const keys = new Set(found.map((cell) => JSON.stringify(cell)));
  const lost = wanted.find((cell) => !keys.has(JSON.stringify(cell)));
  need(lost === undefined, `${table} lacks ${JSON.stringify(lost)}`);
};

/** Each commit whole, in the order of TSOs, without gap or repeat. */
export function judgeChanges(model, out, from, to, tables = ['a', 'd']) {
  const lines = linesOf(out).filter(({ tso }) => tso !== undefined && BigInt(tso) <= to);
  const found = lines.map(({ tso, table, row, family, qualifier, type, ts, value }) =>
    JSON.stringify([tso, table, row, family, qualifier, type, ts, type === 'Put' ? value : '']),
  );
  const wanted = model
    .written(to)
    .filter((cell) => cell.tso >= from && tables.includes(cell.table))
    .map(({ tso, table, row, family, qualifier, type, ts, value }) =>
      JSON.stringify([
        String(tso),
        table,
        row,
        family,
        qualifier,
        type,
        ts,
        type === 'Put' ? value : '',
      ]),
    );
  same([...found].sort(), [...wanted].sort(), 'changes');
  for (let i = 1; i < lines.length; i++)
    need(BigInt(lines[i].tso) >= BigInt(lines[i - 1].tso), 'TSOs fall');
}

/** A feed that follows, stopped by Ctrl-C, and taken up behind its last TSO. */
export async function follow(walk, from) {
  const title = 'changes --follow, Ctrl-C, and on behind the last TSO';
  try {
    let out = '';
    let next = from;
    for (let i = 0; i < 2; i++) {
      const ran = await runCli(
        ['changes', '--from', next, '--follow', '--table', 'a,d', '--data', walk.dir],
        // A closed folder may have fewer: its writers were slow.
        { when: ({ out: text }) => text.split('\n').length > 12, afterMs: 20_000 },
      );
      need(ran.status === 0, `status ${ran.status}: ${ran.err}`);
      const lines = ran.out.split('\n').slice(0, -1);
      // The last commit may not have been whole yet: it comes again.
      const last = JSON.parse(lines.findLast((line) => line.startsWith('{"tso"'))).tso;
      out += lines
        .filter((line) => i === 1 || JSON.parse(line).tso !== last)
        .map((line) => `${line}\n`)
        .join('');
      if (i === 0) next = BigInt(last);
      else {
        await walk.host.settle();
        const end = BigInt(last) - 1n;
        judgeChanges(walk.model, out, from, end);
      }
    }
    count.ok++;
    console.log(`ok      ${walk.place.padEnd(7)} ${title}`);
  } catch (error) {
    count.failed++;
    console.log(`failed  ${walk.place.padEnd(7)} ${title}\n        ${error.stack}`);
  }
}

/** Tables with the families of the writers', by an import of nothing. */
export async function makeTables(walk, names) {
  const out = walk.place1('export');
  await cellar(['export', 'd', out, '--prefix', 'none', '--format', 'jsonl', '--data', walk.dir]);
  for (const name of names) {
    const { status, err } = await cellar([
      'import',
      out,
      '--create',
      '--rename',
      `d=${name}`,
      '--data',
      walk.dir,
    ]);
    need(status === 0, err);
  }
}
