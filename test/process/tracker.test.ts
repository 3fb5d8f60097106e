/** `examples/tracker.ts` on the built package, on each kind of connection. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ROOT } from '../support/pages.ts';
import { scratchFolder } from '../support/processes.ts';

const project = scratchFolder(afterAll);

let cellar, openTracker;
// A new user's project: the settings of `tsc --init`, and no other package.
beforeAll(async () => {
  mkdirSync(path.join(project, 'node_modules'));
  symlinkSync(ROOT, path.join(project, 'node_modules/cellardb'), 'junction');
  copyFileSync(path.join(ROOT, 'examples/tracker.ts'), path.join(project, 'tracker.mts'));
  const tsc = path.join(ROOT, 'node_modules/@typescript/native/bin/tsc');
  execFileSync(process.execPath, [tsc, '--init'], { cwd: project });
  // As for an installed package, the types must be named without a path into the checkout.
  execFileSync(process.execPath, [tsc, '--preserveSymlinks'], { cwd: project, stdio: 'inherit' });
  const require = createRequire(path.join(project, 'main.js'));
  cellar = require('cellardb');
  ({ openTracker } = require('./tracker.mjs'));
}, 240_000);

const closing = (resource) => (onTestFinished(() => resource.close()), resource);

const STRICT = { strict: true };

/** Each returns two connections to one store. */
const PAIRS = {
  open: async (dir) => Array(2).fill(closing(await cellar.open(dir, STRICT))),
  openShared: async (dir) => [
    closing(await cellar.openShared(dir, STRICT)),
    closing(await cellar.openShared(dir, STRICT)),
  ],
  async connect(dir) {
    const connection = closing(await cellar.open(dir));
    const url = `hbase+rpc://${closing(await cellar.startServer({ connection })).addresses.rpc}`;
    return [closing(await cellar.connect(url, STRICT)), closing(await cellar.connect(url, STRICT))];
  },
};

/** Returns the result of the one call that succeeds. The other must fail with `message`. */
async function winnerOf(calls, message) {
  const outcomes = await Promise.allSettled(calls);
  expect(outcomes.flatMap(({ reason }) => reason?.message ?? [])).toEqual([
    expect.stringContaining(message),
  ]);
  return Promise.any(calls);
}

test.each(Object.keys(PAIRS))('the tracker works on %s', async (way) => {
  const dbs = await PAIRS[way](scratchFolder());
  const [one, two] = await Promise.all(dbs.map(openTracker));
  const user = await winnerOf(
    [one.signUp('ada@example.org', 'Ada'), two.signUp('ADA@example.org', 'Ada')],
    'taken',
  );
  const session = await one.signIn(user);
  const watching = new AbortController();
  const board = new Map();
  const watched = (async () => {
    for await (const { kind, row, values } of two.watch('web', watching.signal)) {
      if (kind === 'put') board.set(row[1], values.title);
      else if (kind === 'delete') board.delete(row[1]);
    }
  })();
  await one.report(session, 'website', 'another project');
  for (const title of 'abcd') await two.report(session, 'web', title);
  await winnerOf(
    [one, two].map((tracker) => tracker.edit(session, 'web', 2, 1, { status: 'closed' })),
    'has changed',
  );
  await one.edit(session, 'web', 3, 1, { title: 'C' });
  expect(await two.read('web', 2)).toMatchObject({ title: 'b', author: user, version: 2 });

  const page = await one.list('web', 'open', null, 2);
  const last = await two.list('web', 'open', page.next, 2);
  const closed = await two.list('web', 'closed');
  expect([page, last, closed].map(({ issues }) => issues.map(({ title }) => title).join())).toEqual(
    ['d,C', 'a', 'b'],
  );
  expect([last.next, await one.list('web', 'open', last.previous, 2)]).toEqual([null, page]);

  await expect
    .poll(() => Object.fromEntries(board), { timeout: 20_000 })
    .toEqual({ 1: 'a', 3: 'C', 4: 'd' });
  watching.abort();
  await watched;
  expect((await two.titles('web', 3)).map(({ value }) => value)).toEqual(['C', 'c']);
  const since = [new Date(-1), new Date(Date.now() + 60_000)];
  expect(await Promise.all(since.map((time) => one.countReports('web', user, time)))).toEqual([
    4, 0,
  ]);
  const brief = await one.signIn(user, 1);
  const edit = () => two.edit(brief, 'web', 99, 1, {}).catch(({ message }) => message);
  await expect.poll(edit, { timeout: 20_000 }).toBe('the session has expired');
});
