/** `cellar check`: a store that is whole, one whose oracle has lost its state, which is repaired, one with a damaged ledger. */
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { hiddenName } from '../../../src/core/engine/index.ts';
import { Manifest, ONLY, put, remove } from '../../../src/storage/manifest/index.ts';
import { LEDGER_TABLE } from '../../../src/core/two_phase/index.ts';
import { runCli } from '../../../src/cli/run.ts';
import { cliLogger, openFolder } from '../../../src/cli/server/store.ts';
import { memoryEnv, simEnv } from '../../../src/io/index.ts';
import type { Env, SimFs } from '../../../src/io/index.ts';
import { words } from '../../support/cli.ts';
import { createFilled, on, openOn } from '../../support/machine.ts';

/** The command line on a machine of its own, with stores as the program opens them. */
class Machine {
  readonly env: Env;

  constructor(env: Env = memoryEnv()) {
    this.env = env;
  }

  async run(argv: readonly string[]): Promise<{ status: number; stdout: string; stderr: string }> {
    const text = { stdout: '', stderr: '' };
    const output = (name: 'stdout' | 'stderr') => ({
      write: async (more: string): Promise<boolean> => ((text[name] += more), true),
    });
    const silent = cliLogger({ CELLAR_LOG_LEVEL: 'silent' }, () => undefined);
    const status = await runCli(argv, {
      env: this.env,
      stdout: output('stdout'),
      stderr: output('stderr'),
      stdin: (async function* (): AsyncGenerator<Uint8Array> {})(),
      terminal: null,
      progressStream: null,
      variables: { CELLAR_DATA: 'store' },
      openStore: (dir, access) => openFolder(this.env, dir, access, silent),
      serveHost: null,
      onInterrupt: () => () => undefined,
    });
    return { status, ...text };
  }
}

async function filled(cli: Machine): Promise<bigint> {
  const store = await openEmbedded('store', { env: cli.env });
  await store.admin.createTable({ name: 't', families: ['f'] });
  const tso = await store.table('t').put('r', { 'f:q': '1' });
  await store.transactions.fence('p');
  await store.close();
  return tso;
}

test('a whole store', async () => {
  const cli = new Machine();
  await filled(cli);
  const ran = await cli.run(words('check'));
  expect(ran).toMatchObject({ status: 0, stderr: '' });
  expect(ran.stdout).toMatch(
    /^manifest +ok .*\nregions +ok .*\nstore files +ok .*\nlog +ok .*\nlog archive +ok .*\noracle +ok +at \d+\ntransactions +ok +0 open, 0 prepared\n$/,
  );
  expect((await cli.run(words('check --tso-floor 7'))).status).toBe(2);
  expect((await cli.run(words('check --data nowhere'))).status).toBe(1);
});

test('a lost state of the oracle is repaired above every TSO found, or above a floor', async () => {
  const cli = new Machine();
  const last = await filled(cli);
  const lose = async (): Promise<void> => {
    const manifest = await Manifest.open(cli.env, 'store');
    await manifest.commit([remove('oracle', ONLY)]);
    await manifest.close();
  };
  await lose();
  const refused = await cli.run(words('check'));
  expect(refused.status).toBe(1);
  expect(refused.stderr).toContain('cellar check --repair');
  expect((await cli.run(words('check --repair --dry-run'))).stdout).toContain('lost state');
  expect((await cli.run(words('check --repair'))).status).toBe(0);
  const put = async (): Promise<bigint> => {
    const store = await openEmbedded('store', { env: cli.env });
    const tso = await store.table('t').put('r', { 'f:q': '2' });
    await store.close();
    return tso;
  };
  const next = await put();
  expect(next).toBeGreaterThan(last);
  await lose();
  const floor = next + (900_000n << 18n);
  const repaired = await cli.run(words(`check --repair --tso-floor ${floor} --json`));
  expect(repaired.status).toBe(0);
  expect(await put()).toBeGreaterThan(floor);
  // What was done is remembered.
  const later = await cli.run(words('check --repair'));
  expect(later.stdout).toMatch(/oracle +ok +at \d+; it was repaired: TSOs allocated earlier/);
  await expect(openEmbedded('store', { env: cli.env, tsoFloor: -1n })).rejects.toThrow('tsoFloor');
});

test('a floor raises the TSOs of a healthy store, by at most 30 minutes', async () => {
  const cli = new Machine();
  await filled(cli);
  const inMinutes = (minutes: number) => BigInt(cli.env.clock.nowMs() + minutes * 60_000) << 18n;
  const next = async (options = {}): Promise<bigint> => {
    await using store = await openEmbedded('store', { env: cli.env, ...options });
    return await store.table('t').put('r', { 'f:q': '2' });
  };
  for (const typo of [inMinutes(31), inMinutes(0) * 10n]) {
    const refused = await cli.run(words(`check --repair --tso-floor ${typo}`));
    expect(refused).toMatchObject({ status: 2, stderr: expect.stringContaining('typo') });
    await expect(next({ tsoFloor: typo })).rejects.toThrow('would expire cells');
  }
  expect(await next()).toBeLessThan(inMinutes(1));
  const [low, high] = [inMinutes(10), inMinutes(29)];
  const raised = await cli.run(words(`check --repair --tso-floor ${low}`));
  expect([raised.status, raised.stdout.includes('was repaired')]).toEqual([0, false]);
  expect(await next()).toBeGreaterThan(low);
  const last = await next({ tsoFloor: high });
  expect(last).toBeGreaterThan(high);
  expect(await next({ tsoFloor: low })).toBeGreaterThan(last);
});

test('a store ahead of the clock: check names the remedy', async () => {
  const cli = new Machine();
  await filled(cli);
  const manifest = await Manifest.open(cli.env, 'store');
  const cleanCursor = BigInt(cli.env.clock.nowMs() + 86_400_000) << 18n;
  await manifest.commit([put('oracle', { ...manifest.oracle!, cleanCursor })]);
  await manifest.close();
  expect((await cli.run(words('check'))).stdout).toMatch(/CLOCK_BACKWARD\n +remedy: correct/);
  const planned = await cli.run(words('check --repair --dry-run'));
  expect(planned).toMatchObject({
    status: 1,
    stdout: expect.stringContaining('ahead of the clock'),
  });
  expect((await cli.run(words('check --repair'))).status).toBe(0);
  expect((await cli.run(words('check --repair --dry-run'))).status).toBe(0);
  expect((await cli.run(words('check'))).status).toBe(0);
});

test('a damaged ledger is told, with its file', async () => {
  const cli = new Machine();
  await filled(cli);
  const store = await openEmbedded('store', { env: cli.env });
  const ledger = store.engine.catalog.find(hiddenName(LEDGER_TABLE))!;
  await store.engine.background.flushTable(ledger);
  const files = [...store.engine.manifest.all('file')].filter(
    ({ tableId }) => tableId === ledger.id,
  );
  for (const { path } of files) (cli.env.fs as SimFs).flip(store.engine.layout.resolve(path), 50);
  await store.close();
  const ran = await cli.run(words('check --json'));
  expect(ran.status).toBe(1);
  expect(ran.stdout).toContain(files[0]!.path);
});

test('check writes nothing, also after a kill', async () => {
  const env = simEnv({ seed: 1 });
  await on(env, async () => createFilled(await openOn(env, {}, 'store')));
  const killed = env.kill();
  // The simulated disk has no lock for readers.
  await on(killed, async () => (await killed.fs.lockFolder('store', { address: null })).release());
  const before = killed.fs.digest();
  const ran = await killed.drive(new Machine(killed).run(words('check')));
  expect(ran).toMatchObject({ status: 0, stdout: expect.stringContaining('oracle') });
  expect(killed.fs.digest()).toBe(before);
});
