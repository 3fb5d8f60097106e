/**
 * The damage sweep over real folders, after a close and after a kill: each file removed, cut at each
 * record border, zeroed, and swapped with an older copy. The store must give the right rows or
 * refuse; after a repair every row outside the reported losses must be right.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import type { Loss } from '../../../src/storage/check/index.ts';
import { check, filesIn, repair, rowsIn } from '../../support/check.ts';
import { scratchFolder } from '../../support/processes.ts';

interface Commit {
  table: string;
  row: string;
  value: string | null;
  tso: string;
}

const top = scratchFolder(afterAll);

function modelOf(commits: Commit[]) {
  const rows = new Map<string, string>();
  for (const { table, row, value } of commits) {
    if (value === null) rows.delete(`${table} ${row}`);
    else rows.set(`${table} ${row}`, value);
  }
  return rows;
}

const RECORD_MAGIC = Buffer.of(0xce, 0x77, 0xa1);
const KINDS: [string, RegExp, RegExp][] = [
  // Name, path, and the magic with which each record or block starts.
  ['CURRENT', /^manifest\/CURRENT$/, /CELLCURR/g],
  ['manifest', /^manifest\/MANIFEST/, /CELLMANI|MREC/g],
  ['manifest copy', /\.copy$/, /CELLMANI|MREC/g],
  ['log', /\.wal$/, /CELLWAL|\xce\x77\xa1/g],
  ['history file', /^data\/.*\.history$/, /DATABLK|BLMF|IDX|FILEINF2|TRABLK/g],
  ['store file', /^data\//, /DATABLK|BLMF|IDX|FILEINF2|TRABLK/g],
];
const kindOf = (name: string) => KINDS.find(([, pattern]) => pattern.test(name));

interface Harm {
  kind: string;
  name: string;
  how: string;
  apply(path: string): void;
}

function harmsOf(dir: string, older: string): Harm[] {
  const harms: Harm[] = [];
  for (const name of filesIn(dir)) {
    const [kind, , magic] = kindOf(name) ?? [];
    if (kind === undefined) continue;
    const bytes = fs.readFileSync(`${dir}/${name}`);
    const add = (how: string, apply: Harm['apply']) => harms.push({ kind, name, how, apply });
    add('removed', (path) => fs.rmSync(path));
    add('zeroed', (path) => fs.writeFileSync(path, Buffer.alloc(bytes.length)));
    for (const { index } of bytes.toString('latin1').matchAll(magic!)) {
      add(`cut at ${index}`, (path) => fs.truncateSync(path, index));
    }
    // A file that never changes is swapped with an older one of its kind.
    const sameKind = filesIn(older).filter((old) => kindOf(old)?.[0] === kind);
    const old = sameKind.includes(name)
      ? name
      : (sameKind[0] ?? filesIn(older).find((one) => one.startsWith('data/')));
    add('older', (path) => fs.copyFileSync(`${older}/${old}`, path));
  }
  for (const name of ['manifest', 'wal', 'data']) {
    const remove = (path: string) => fs.rmSync(path, { recursive: true });
    const swap = (path: string) => (
      remove(path),
      fs.cpSync(`${older}/${name}`, path, { recursive: true })
    );
    harms.push({ kind: 'folder', name, how: 'removed', apply: remove });
    harms.push({ kind: 'folder', name, how: 'older', apply: swap });
  }
  return harms;
}

function isReported(losses: readonly Loss[], commit: Commit) {
  const tso = BigInt(commit.tso);
  const row = Buffer.from(commit.row);
  return losses.some(
    (loss) =>
      (loss.kind === 'commits' || (loss.kind === 'rows' && loss.table === commit.table)) &&
      tso >= (loss.firstTso ?? tso) &&
      tso <= (loss.lastTso ?? tso) &&
      row.compare(loss.startRow) >= 0 &&
      (loss.stopRow.length === 0 || row.compare(loss.stopRow) < 0),
  );
}

/** Store files and log segments stay, in their place or in lost+found. */
function expectNoneDeleted(dir: string, before: string[], label: string) {
  const after = filesIn(dir);
  const gone = before.filter(
    (name) => !after.includes(name) && !after.includes(`lost+found/${name}`),
  );
  expect(
    gone.filter((name) => /^data\/|\.wal$/.test(name)),
    label,
  ).toEqual([]);
}

async function tryHarm(dir: string, harm: Harm, commits: Commit[], mayLoseTail: boolean) {
  const label = `${harm.name} ${harm.how}`;
  const model = modelOf(commits);
  harm.apply(`${dir}/${harm.name}`);
  // A kill may find the next segment preallocated. It holds no record, and recovery discards it.
  const before = filesIn(dir).filter(
    (name) => !name.endsWith('.wal') || fs.readFileSync(`${dir}/${name}`).includes(RECORD_MAGIC),
  );
  const { findings } = await check(dir);
  const rows = await rowsIn(dir).catch((error) => error as Error);
  if (rows instanceof Error) {
    expect(rows.name, `${label}: ${rows.stack}`).toBe('CorruptionException');
    expect(findings.length, label).toBeGreaterThan(0);
    expectNoneDeleted(dir, before, label);
  } else {
    expectNoneDeleted(
      dir,
      before.filter((name) => name.startsWith('data/')),
      label,
    );
    const isAfter = (count: number) =>
      JSON.stringify([...modelOf(commits.slice(0, count))].sort()) ===
      JSON.stringify([...rows].sort());
    if (mayLoseTail && !isAfter(commits.length)) {
      expect(
        commits.some((_, count) => isAfter(count)),
        label,
      ).toBe(true);
      return 'lost tail';
    }
    expect(rows, label).toEqual(model);
    if (findings.length === 0) return 'right rows';
  }
  const planned = await repair(dir, true);
  const { losses } = await repair(dir);
  expect(losses, label).toEqual(planned.losses);
  expectNoneDeleted(dir, before, label);
  expect((await check(dir)).findings, label).toEqual([]);
  const repaired = await rowsIn(dir);
  for (const last of new Map(commits.map((one) => [`${one.table} ${one.row}`, one])).values()) {
    const key = `${last.table} ${last.row}`;
    if (!isReported(losses, last))
      expect(repaired.get(key), `${label}: ${key}`).toBe(model.get(key));
  }
  if (harm.name.startsWith('manifest')) expect(losses, label).toEqual([]);
  if (!(rows instanceof Error)) return 'right rows';
  return losses.length === 0 ? 'refused, repaired whole' : 'refused, loss reported';
}

test.each(['close', 'kill'])('every damage after a %s', { timeout: 600_000 }, async (ending) => {
  const [base, older, dir] = ['base', 'older', 'work'].map(
    (name) => `${top}/${ending}-${name}`,
  ) as [string, string, string];
  const writer = `${import.meta.dirname}/sweep_writer.mjs`;
  const ran = spawnSync(process.execPath, [writer, base, older, ending], { encoding: 'utf8' });
  expect(ran.stderr).toBe('');
  const commits = JSON.parse(fs.readFileSync(`${base}.json`, 'utf8')) as Commit[];
  const written = filesIn(base).filter(
    (name) => name.endsWith('.wal') && fs.readFileSync(`${base}/${name}`).includes('r021'),
  );
  const counts: Record<string, Record<string, number>> = {};
  for (const harm of harmsOf(base, older)) {
    fs.rmSync(dir, { recursive: true, force: true });
    fs.cpSync(base, dir, { recursive: true, filter: (path) => !/LOCK/.test(path) });
    const mayLoseTail =
      ending === 'kill' && harm.name === written.at(-1) && harm.how.startsWith('cut');
    const outcome = await tryHarm(dir, harm, commits, mayLoseTail);
    const ofKind = (counts[harm.kind] ??= {});
    ofKind[outcome] = (ofKind[outcome] ?? 0) + 1;
  }
  expect(Object.keys(counts).sort()).toEqual([...KINDS.map(([kind]) => kind), 'folder'].sort());
  console.log(`damage sweep after a ${ending}:`, counts);
});
