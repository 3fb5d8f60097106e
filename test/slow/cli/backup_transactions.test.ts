/** What the options of backups, restores and forks do with transactions that are PREPARED: on a folder, and on a server that has it open. */
import { describe, expect, test } from 'vitest';
import { runCli } from '../../../src/cli/run.ts';
import { openEmbedded } from '../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import type { Env } from '../../../src/io/index.ts';
import { startServer } from '../../../src/server/index.ts';
import { words } from '../../support/cli.ts';

interface Ran {
  readonly status: number;
  readonly out: string;
  readonly err: string;
}

/** Larger transactions are staged as files. */
const OPTIONS = { transactions: { txn_spill_bytes: 200 } };

class Place {
  readonly env: Env = memoryEnv();
  #server: { close(): Promise<void> } | null = null;
  #store: StoreConnection | null = null;

  async fill(): Promise<void> {
    const store = await openEmbedded('/store', { env: this.env, ...OPTIONS });
    this.#store = store;
    for (const name of ['a', 'b']) await store.admin.createTable({ name, families: ['f'] });
    await store.table('a').put('r', { 'f:q': 'v' });
    for (const [label, tables, rows] of [
      ['small', ['a'], 1],
      ['staged', ['a', 'b'], 20],
    ] as const) {
      await store.transactions.begin({ label });
      for (const [seq, table] of tables.entries()) {
        const operations = Array.from({ length: rows }, (_, i) => ({
          put: `${label}-${i}`,
          values: { 'f:q': `${label} ${i}` },
        }));
        await store.transactions.load({ label }, seq, operations, { table });
      }
      await store.transactions.prepare({ label });
    }
  }

  /** The store is a server's from now on, or a folder that nobody has open. */
  async give(where: string): Promise<void> {
    if (where === 'server') {
      // In memory, a command cannot show that it may write the data folder.
      const options = { http: { port: 0 }, allowedPaths: ['/'] };
      this.#server = await startServer({ connection: this.#store!, ...options });
    } else await this.#store!.close();
  }

  async close(): Promise<void> {
    if (this.#server === null) return;
    await this.#server.close();
    await this.#store!.close();
  }

  async run(command: string): Promise<Ran> {
    const ran = { out: '', err: '' };
    const output = (name: 'out' | 'err') => ({
      write: async (text: string) => ((ran[name] += text), true),
    });
    const { env } = this;
    const status = await runCli(words(command), {
      env,
      stdout: output('out'),
      stderr: output('err'),
      stdin: (async function* (): AsyncGenerator<Uint8Array> {})(),
      terminal: null,
      progressStream: null,
      variables: { USER: 'tester' },
      openStore: (dir, access) => openEmbedded(dir, { env, ...access, ...OPTIONS }),
      serveHost: null,
      onInterrupt: () => () => undefined,
    });
    return { status, ...ran };
  }

  async ok(command: string): Promise<string> {
    const { status, out, err } = await this.run(command);
    expect([command, status, err]).toEqual([command, 0, '']);
    return out;
  }

  async refused(command: string, why: RegExp): Promise<void> {
    const { status, err } = await this.run(command);
    expect([command, status]).toEqual([command, 1]);
    expect(err).toMatch(why);
  }

  async prepared(dir: string): Promise<string[]> {
    const listed = await this.ok(`txn list --state PREPARED --json --data ${dir}`);
    const lines = listed.split('\n').filter((line) => line !== '');
    return lines.map((line) => (JSON.parse(line) as { label: string }).label);
  }
}

describe.each(['folder', 'server'])('of a %s', (where) => {
  const test1 = (name: string, work: (place: Place) => Promise<void>): void =>
    test(name, async () => {
      const place = new Place();
      await place.fill();
      await place.give(where);
      try {
        await work(place);
      } finally {
        await place.close();
      }
    });

  test1(
    'a backup says whom it holds, and a restore has them again, or leaves them out',
    async (place) => {
      expect(await place.ok('backup create /backups --data /store')).toContain(
        ', 2 prepared transaction(s)\n',
      );
      expect(await place.ok('backup list /backups')).toContain(', 2 prepared transaction(s)\n');
      const [line] = (await place.ok('backup list /backups --json')).split('\n');
      const { id } = JSON.parse(line!) as { id: string };
      expect(await place.ok(`backup describe /backups ${id}`)).toMatch(
        /^prepared {4}2: small \(\d+\), staged \(\d+\)$/m,
      );
      expect(await place.ok('backup verify /backups')).toContain('is intact');
      expect(await place.ok('restore /backups /again')).toContain(', 2 prepared transaction(s)\n');
      expect(await place.prepared('/again')).toEqual(['small', 'staged']);
      const report = JSON.parse(
        await place.ok('restore /backups /bare --without-transactions --json'),
      ) as {
        prepared: number;
      };
      expect(report.prepared).toBe(0);
      expect(await place.prepared('/bare')).toEqual([]);
      const commit = await place.run('txn commit staged --data /again');
      expect(commit.status).toBe(0);
      expect(await place.ok('count a --data /again')).toBe('21 row(s)\n');
      expect(await place.ok('count b --data /again')).toBe('20 row(s)\n');
      expect((await place.run('txn rollback small --data /again')).status).toBe(0);
      expect(await place.ok('count b --data /bare')).toBe('0 row(s)\n');
    },
  );

  test1('into the same store, and of some tables: refused by name, or left out', async (place) => {
    await place.ok('backup create /backups --data /store');
    const rename = '--rename a=a2 b=b2 --data /store';
    await place.refused(`restore /backups ${rename}`, /this store knows its label or id/);
    expect(await place.ok(`restore /backups --without-transactions ${rename}`)).not.toContain(
      'prepared',
    );
    expect(await place.ok('count a2 --data /store')).toBe('1 row(s)\n');
    await place.refused('restore /backups /part --tables a', /staged/);
    expect(await place.env.fs.stat('/part')).toBeNull();
    await place.ok('restore /backups /part --tables a --without-transactions');
    expect(await place.prepared('/part')).toEqual([]);
    expect(await place.ok('count a --data /part')).toBe('1 row(s)\n');
  });

  test1('a fork has them, too, or leaves them out', async (place) => {
    expect(await place.ok('fork /copy --data /store')).toContain(', 2 prepared transaction(s)\n');
    expect(await place.prepared('/copy')).toEqual(['small', 'staged']);
    expect((await place.run('txn commit small --data /copy')).status).toBe(0);
    expect(await place.ok('count a --data /copy')).toBe('2 row(s)\n');
    expect(await place.ok('fork /bare --without-transactions --data /store')).not.toContain(
      'prepared',
    );
    expect(await place.prepared('/bare')).toEqual([]);
    await place.refused('fork /part --tables a --data /store', /staged/);
    await place.ok('fork /part --tables a --without-transactions --data /store');
    expect(await place.ok('count a --data /part')).toBe('1 row(s)\n');
    if (where === 'folder') expect(await place.prepared('/store')).toEqual(['small', 'staged']);
  });
});
