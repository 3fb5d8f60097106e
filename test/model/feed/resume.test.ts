/** A consumer that resumes from each watermark gets every commit once, on every route. */
import { expect, onTestFinished, test } from 'vitest';
import { FEED_FORMATS } from '../../../src/core/feed/index.ts';
import { runCli } from '../../../src/cli/run.ts';
import { connect, open, startServer } from '../../../src/index.ts';
import { memoryEnv, realEnv } from '../../../src/io/index.ts';
import { onStore } from '../../support/transactions.ts';

const ROWS = ['r0', 'r1', 'r2', 'r3', 'r4', 'r5'];

/** Reads a window, and returns its text and the TSO to resume from. */
type Read = (from: bigint, to: bigint) => Promise<{ text: string; next: bigint }>;

async function filled() {
  const db = await open('/data', { env: memoryEnv() });
  await db.admin.createTable({ name: 't', families: ['f'], CHANGE_BEFORE: true });
  const server = await startServer({ connection: db, port: 0 });
  const close = db.close.bind(db);
  // A command closes the store that it is given.
  db.close = async () => undefined;
  onTestFinished(() => server.close().then(close));
  const tsos = await Promise.all(ROWS.map((row) => db.table('t').put(row, { 'f:q': '' })));
  /** Each window ends exactly at a commit, which belongs to the next one. */
  const consume = async (read: Read) => {
    let [from, all] = [tsos[0]!, ''];
    for (const to of [tsos[2]!, tsos[2]!, tsos[3]!, tsos[5]! + 1n]) {
      const { text, next } = await read(from, to);
      [from, all] = [next, all + text];
    }
    return all.match(/\br\d\b/g);
  };
  return { db, server, consume };
}

const marked = (text: string, member: string) => ({
  text,
  next: BigInt(new RegExp(`"${member}":"(\\d+)"`).exec(text)![1]!),
});

test('changes(), embedded and remote', async () => {
  const { db, server, consume } = await filled();
  await using remote = await connect(`hbase+rpc://${server.addresses.rpc}`);
  for (const connection of [db, remote]) {
    const rows = await consume(async (from, to) => {
      const window = { text: '', next: 0n };
      for await (const change of connection.changes({ from, to })) {
        if (change.kind === 'commit')
          window.text += ` ${Buffer.from(change.cells[0]!.row).toString()}`;
        if (change.kind === 'watermark') window.next = change.tso;
      }
      return window;
    });
    expect(rows).toEqual(ROWS);
  }
});

test('HTTP, in every format and mode', async () => {
  const { server, consume } = await filled();
  const queries = [
    ...FEED_FORMATS.map((format) => `format=${format}`),
    'mode=MIN_DELTA',
    'mode=APPEND_ONLY',
  ];
  for (const query of queries) {
    const url = `${server.addresses.http}/api/changes?${query}&encoding=utf8&heartbeat=0`;
    for (const member of ['watermark', 'next_from_tso']) {
      const rows = await consume(async (from, to) =>
        marked(await (await fetch(`${url}&from_tso=${from}&to_tso=${to}`)).text(), member),
      );
      expect(rows, `${query}, ${member}`).toEqual(ROWS);
    }
  }
});

test('cellar changes, on a folder and on a server', async () => {
  const { db, server, consume } = await filled();
  for (const target of [
    ['--data', 'any'],
    ['--server', server.addresses.http!],
  ]) {
    const rows = await consume(async (from, to) => {
      let text = '';
      const output = { write: async (more: string) => Boolean((text += more)) };
      await runCli(['changes', '--from', `${from}`, '--to', `${to}`, ...target], {
        env: realEnv(),
        stdout: output,
        stderr: output,
        stdin: (async function* () {})(),
        terminal: null,
        progressStream: null,
        variables: {},
        openStore: async () => db,
        serveHost: null,
        onInterrupt: () => () => undefined,
      });
      return marked(text, 'watermark');
    });
    expect(rows).toEqual(ROWS);
  }
});

test('a watermark passes a SKIP_WAL commit only after its gap', () =>
  onStore(1, async (db) => {
    const feed = db.changes({ follow: true, heartbeatMs: 50 });
    await feed.next();
    const skipped = await db.table('t').put('r', { 'f:q': '' }, { durability: 'SKIP_WAL' });
    const kinds = [];
    for await (const change of feed) {
      if (change.kind === 'watermark' && change.tso > skipped) break;
      kinds.push(change.kind);
    }
    expect(kinds).toContain('gap');
  }));
