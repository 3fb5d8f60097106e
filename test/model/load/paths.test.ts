/** A load that stages its rows gives what a load in batches gives, and what its file says. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { LoadFile } from '../../../src/cli/load/file.ts';
import { words } from '../../support/cli.ts';
import { seeds } from '../../support/rounds.ts';
import { HOUR, randomFile } from './files.ts';
import { contents, load, prepare } from './loads.ts';

/** Returns the gaps and the cells of the feed, each with its row and column, in the order of the rows. */
async function readFeed(db, from) {
  const events = [];
  for await (const change of db.changes({ from, tables: ['t'], follow: false })) {
    if (change.kind === 'gap') events.push('gap');
    for (const { type, row, family, qualifier } of change.cells ?? [])
      events.push([type, Buffer.from(row).toString('hex'), family, Buffer.from(qualifier)].join());
  }
  return events.toSorted();
}

/** With `--columns` a file is streamed, so a bad line ends with 1 after the others were loaded. */
const isRefused = ({ flags }, { status, stderr }) =>
  status !== 0 && !(flags.includes('--columns') && stderr.includes('the others were loaded'));

async function loadAndCopy(file, nowMs, flags, size) {
  const { cli, advance } = await prepare(file, nowMs);
  const run = async (command) => {
    const ran = await cli.run(words(command));
    expect(ran.status, `${command}: ${ran.stderr}`).toBe(0);
  };
  const read = (dir) => cli.withStore((db) => contents(db, file, nowMs), dir);
  const before = await cli.withStore((db) => db.tso());
  const pass = vi.spyOn(LoadFile.prototype, 'read');
  onTestFinished(() => pass.mockRestore());
  pass.mockClear();
  const messages = await load(cli, file, flags);
  const passes = pass.mock.calls.length;
  if (!(await cli.withStore((db) => db.admin.tableExists('t')))) return { messages };
  const isDirect = await cli.hasDirectFiles();
  const loaded = await read();
  if (isRefused(file, messages)) return { messages, loaded };
  const feed = size === 'small' ? await cli.withStore((db) => readFeed(db, before)) : null;
  if (file.declaration?.indexes) await run('index t --verify');

  await run('export t full --raw');
  await run('backup create backups');
  await cli.withStore(async (db) => {
    for (const { row } of await db.table('t').scan({ limit: 5 }).toArray())
      await db.table('t').delete(row);
  });
  await run('export t changes --since full');
  await run('backup create backups --incremental');
  await run('import full --create --data imported');
  await run('import changes --data imported');
  await run('restore backups restored');
  advance(3 * HOUR);
  const later = await read();
  expect(await read('restored')).toEqual(later);
  const imported = await read('imported');
  if (file.flaw !== 'time') expect(imported).toEqual(later);
  return { way: { isDirect, passes }, messages, loaded, feed, later, imported };
}

function expectedRecords({ lines, declaration: { key, expiry, fields } }, passedHours) {
  const live = lines.filter(({ hours }) => hours === null || hours > passedHours);
  return Object.fromEntries(
    live.map(({ id, part, record, hours }) => [
      key ? `${id},${part}` : id,
      { values: { ...(fields.cart && { cart: {} }), ...record }, hours: expiry && (hours ?? 100) },
    ]),
  );
}

const CASES = [
  ...seeds(14).map((seed) => ['large', seed]),
  ...seeds(35).map((seed) => ['small', seed]),
];

test.each(CASES)('a %s file: seed %i', async (size, seed) => {
  const nowMs = Date.UTC(2026, 5, 1);
  const file = randomFile(seed, nowMs, size);
  const { way, ...direct } = await loadAndCopy(file, nowMs, [], size);
  const { way: other, ...batched } = await loadAndCopy(file, nowMs, ['--batch', '1000'], size);
  expect(other?.isDirect).not.toBe(true);
  expect(direct.messages).toEqual(batched.messages);
  expect(direct).toEqual(batched);
  if (isRefused(file, direct.messages)) expect(direct.loaded?.cells ?? []).toEqual([]);
  else if (file.flaw === 'badLine') expect(way.isDirect).toBe(size === 'large');
  if (file.flaw !== null) return;
  expect(direct.messages.status, direct.messages.stderr).toBe(0);
  expect(way.isDirect).toBe(size === 'large');
  if (size === 'small') {
    // The families of a new table take a pass of their own, and a wrong guess of a number takes one.
    const passes = file.declaration === null && !file.flags.includes('--columns') ? 2 : 1;
    expect(file.hasAmbiguousNumber ? [passes, 2] : [passes]).toContain(way.passes);
    expect(direct.feed).toHaveLength(direct.loaded.cells.length);
  }
  if (file.declaration === null) return;
  expect(direct.loaded.records).toEqual(expectedRecords(file, 0));
  const deleted = Object.keys(direct.loaded.records).slice(0, 5);
  const kept = Object.keys(expectedRecords(file, 3)).filter((key) => !deleted.includes(key));
  expect(Object.keys(direct.later.records).sort()).toEqual(kept.sort());
});
