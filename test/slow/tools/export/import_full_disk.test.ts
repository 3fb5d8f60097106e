/** An import that the disk is too small for says what it has kept. */
import { expect, test } from 'vitest';
import { words } from '../../../support/cli.ts';
import { ToolCli } from '../../../support/tool_cli.ts';

const MIB = 1 << 20;
const ROWS = 400;

/** Exports 4 MB of rows, and leaves 3 MiB of the disk free. */
async function setUp(valueOf, family = {}, logSegmentBytes = MIB / 2) {
  const cli = new ToolCli({ memstoreBytes: MIB, logSegmentBytes });
  await cli.withStore(async (db) => {
    await db.admin.createTable({ name: 't', families: [{ name: 'f', ...family }] });
    for (let i = 0; i < ROWS; i++)
      await db.table('t').put(`r${i}`, { 'f:q': valueOf(cli) }, { ts: 1 });
    await db.backups.export(['t'], 'out');
  }, 'source');
  const { fs } = cli.env;
  fs.capacityBytes = fs.usedBytes + 3 * MIB;
  const count = () => {
    fs.capacityBytes = Infinity;
    return cli.withStore((db) => db.table('t').count());
  };
  return { cli, count };
}

const noise = (cli) => cli.env.random.bytes(10_000);

test('the command writes no row if they certainly cannot fit', async () => {
  const { cli, count } = await setUp(noise);
  const { status, stderr } = await cli.run(words('import out --create'));
  expect(status).toBe(1);
  expect(stderr).toMatch(/DiskFullException: .*need at least .* MiB.*No row was imported/);
  expect(await count()).toBe(0);
});

test('it names the table that keeps the parts which were committed before', async () => {
  const { cli, count } = await setUp(noise, {}, 65_536);
  const { stderr } = await cli.run(words('import out --create'));
  expect(stderr).toMatch(/need at least .*The import is incomplete.* stay in t: /);
  expect(await count()).toBeGreaterThan(0);
});

test('it imports rows that the TTL of their family has ended', async () => {
  const { cli, count } = await setUp(noise, {}, 4 * 65_536);
  await cli.run(words('create t f TTL=3600'));
  const { stderr } = await cli.run(words('import out --create'));
  expect(stderr).not.toContain('need at least');
  expect(await count()).toBe(0);
});

test('it imports as many bytes into a table that compresses them', async () => {
  const { cli, count } = await setUp(() => 'x'.repeat(10_000), { COMPRESSION: 'GZ' });
  expect(await cli.run(words('import out --create'))).toMatchObject({ status: 0 });
  expect(await count()).toBe(ROWS);
});

test("the library's error names the table that keeps a part, and a second run adds the rest", async () => {
  const { cli, count } = await setUp(noise);
  const run = () => cli.withStore((db) => db.backups.import('out', { create: true, batch: 10 }));
  await expect(run()).rejects.toMatchObject({
    code: 'DiskFullException',
    message: expect.stringMatching(/no space left.*The import is incomplete.* stay in t: /),
  });
  const kept = await count();
  expect([kept > 0, kept < ROWS]).toEqual([true, true]);
  await run();
  expect(await count()).toBe(ROWS);
});
