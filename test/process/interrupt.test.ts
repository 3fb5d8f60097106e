/**
 * Ctrl-C in a real process: exports, backups, restores and imports end with status 130, leave nothing that is taken for whole, and
 * the same command does the work, or goes on with it. On a folder, and on a server that has it open. The built output is what runs.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { verifyBackups } from '../../src/tools/backup/index.ts';
import { verifyExport } from '../../src/tools/export/index.ts';
import { openEmbedded } from '../../src/embedded/index.ts';
import type { StoreConnection } from '../../src/embedded/index.ts';
import { realEnv } from '../../src/io/index.ts';
import { openShared } from '../../src/multiprocess/index.ts';
import { startServer } from '../../src/server/index.ts';

const CLI = path.resolve(import.meta.dirname, '../../dist/cli/main.cjs');
const ROWS = 300;
/** At this bandwidth each of them takes ten seconds. */
const SLOW = ['--bandwidth', '30k'];
/** Repeats the first SIGINT, as npx does by forwarding the terminal's. */
const ECHO = `--import=data:text/javascript,process.once('SIGINT',()=>process.kill(process.pid,'SIGINT'))`;
const env = realEnv();
let top: string;

beforeAll(() => {
  top = mkdtempSync(path.join(os.tmpdir(), 'cellar-interrupt-'));
});

afterAll(async () => {
  rmSync(top, { recursive: true });
  await env.executor.close();
});

interface Ran {
  readonly status: number | null;
  readonly out: string;
  readonly err: string;
}

function start(words: readonly string[]): { child: ChildProcess; done: Promise<Ran> } {
  const child = spawn(process.execPath, [ECHO, CLI, ...words], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const text = { out: '', err: '' };
  child.stdout.on('data', (piece: Buffer) => (text.out += piece.toString()));
  child.stderr.on('data', (piece: Buffer) => (text.err += piece.toString()));
  const done = once(child, 'close').then(([status]) => ({
    status: status as number | null,
    ...text,
  }));
  return { child, done };
}

async function ok(words: readonly string[]): Promise<string> {
  const ran = await start(words).done;
  expect([words[0], ran.status, ran.err]).toEqual([words[0], 0, '']);
  return ran.out;
}

/** Runs a command until it is at work, and presses Ctrl-C. */
async function interrupted(words: readonly string[], isAtWork: () => boolean): Promise<void> {
  const { child, done } = start([...words, ...SLOW]);
  while (!isAtWork()) {
    expect(child.exitCode, 'it is at work for long').toBeNull();
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  child.kill('SIGINT');
  expect(await done).toMatchObject({ status: 130, out: '', err: 'Interrupted\n' });
}

const namesIn = (dir: string): string[] => (existsSync(dir) ? readdirSync(dir) : []);
const filesBelow = (dir: string): string[] =>
  existsSync(dir)
    ? readdirSync(dir, { recursive: true }).map((name) => `${dir}/${String(name)}`)
    : [];

async function fill(dir: string): Promise<StoreConnection> {
  const store = await openEmbedded(dir, { env });
  await store.admin.createTable({ name: 't', families: ['f'] });
  await store.table('t').batch(
    Array.from({ length: ROWS }, (_, i) => ({
      put: `r${String(i).padStart(3, '0')}`,
      values: { 'f:q': `value of row ${i} `.padEnd(1000, '.') },
    })),
  );
  return store;
}

/** Rows of a table, of a folder or of the store that is open on it; null: it is not there. */
async function countIn(
  dir: string,
  table: string,
  opened: StoreConnection | null = null,
): Promise<number | null> {
  const store = opened ?? (await openEmbedded(dir, { env }));
  const count = (await store.admin.tableExists(table)) ? await store.table(table).count() : null;
  if (opened === null) await store.close();
  return count;
}

test.skipIf(process.platform === 'win32')(
  'a server closes its store',
  async () => {
    const { child, done } = start(['serve', path.join(top, 'served'), '--json', '--port', '0']);
    await once(child.stdout!, 'data');
    child.kill('SIGINT');
    const err = expect.stringContaining('the store is closed');
    expect(await done).toMatchObject({ status: 0, err });
  },
  60_000,
);

// On Windows, `kill` ends a child at once instead of sending it a signal.
describe.skipIf(process.platform === 'win32').each(['folder', 'server', 'holder'])(
  'on a %s',
  (where) => {
    test('export, backup, restore, import', { timeout: 180_000 }, async () => {
      const place = path.join(top, where);
      const dir = `${place}-data`;
      const store = await fill(dir);
      const server =
        where === 'server'
          ? await startServer({ connection: store, env, http: { port: 0 } })
          : null;
      if (server === null) await store.close();
      await using shared = where === 'holder' ? await openShared(dir) : null;
      const opened = server === null ? shared : store;
      const data = ['--data', dir];
      try {
        const out = `${place}-out`;
        await interrupted(['export', 't', out, ...data], () =>
          filesBelow(out).some((name) => name.includes('part-')),
        );
        expect(namesIn(out)).not.toContain('_cellar.json');
        await expect(verifyExport(env, out)).rejects.toThrow('holds no export');
        await ok(['export', 't', out, ...data]);
        expect((await verifyExport(env, out)).cells).toBe(ROWS);

        const backups = `${place}-backups`;
        const partial = (): string[] =>
          namesIn(backups).filter((name) => name.startsWith('.partial'));
        await interrupted(['backup', 'create', backups, ...data], () => partial().length > 0);
        // A server removes the folder that it made after its client has gone.
        await expect.poll(() => existsSync(backups), { timeout: 30_000 }).toBe(false);
        await ok(['backup', 'create', backups, ...data]);
        expect(partial()).toEqual([]);
        expect((await verifyBackups(env, backups, null)).faults).toEqual([]);

        const restored = `${place}-restored`;
        await interrupted(['restore', backups, restored], () =>
          existsSync(`${restored}.restoring/data`),
        );
        expect([restored, `${restored}.restoring`].map((path) => existsSync(path))).toEqual([
          false,
          false,
        ]);
        await ok(['restore', backups, restored]);
        expect(await countIn(restored, 't')).toBe(ROWS);
        const then = ['restore', backups, '--rename', 't=then', ...data];
        const before = filesBelow(`${dir}/data`).length;
        await interrupted(then, () => filesBelow(`${dir}/data`).length > before);
        expect(await countIn(dir, 'then', opened)).toBeNull();
        await ok(then);
        expect(await countIn(dir, 'then', opened)).toBe(ROWS);

        const words = [
          'import',
          out,
          '--create',
          '--batch',
          '5',
          '--skip-verify',
          '--rename',
          't=u',
          ...data,
        ];
        const log = (): string =>
          filesBelow(`${dir}/wal`)
            .map((file) => readFileSync(file, 'latin1'))
            .join('');
        const valuesIn = (text: string): number => text.split('value of row 9 ').length;
        const valuesBefore = valuesIn(log());
        await interrupted(words, () => valuesIn(log()) > valuesBefore);
        const text = await ok(words);
        const [, puts, resumed] =
          /^u: (\d+) put\(s\), 0 marker\(s\), (\d+) written by an earlier run\n$/.exec(text) ?? [];
        expect(Number(puts) + Number(resumed)).toBe(ROWS);
        expect(Number(resumed)).toBeGreaterThanOrEqual(10);
        expect(await countIn(dir, 'u', opened)).toBe(ROWS);
      } finally {
        await server?.close();
        if (server !== null) await store.close();
      }
    });
  },
);
