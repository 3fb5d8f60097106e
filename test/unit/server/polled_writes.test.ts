/** Writes to a command's socket, which must neither slow a running command nor stay for a suspended one. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Timers } from '../../../src/io/index.ts';
import { pollWrites } from '../../../src/server/net/polled_writes.ts';

/** Many times the kernel's buffer. */
const PAGE = Buffer.alloc(4 << 20, 'page');

/** Writes a page. `timer` resolves when the writer first waits by a timer, which never fires. */
async function writePage() {
  const folder = mkdtempSync(`${tmpdir()}/cellar-`);
  const server = createServer().listen(`${folder}/socket`);
  const reader = connect(`${folder}/socket`);
  const [writer] = (await once(server, 'connection')) as [Socket];
  onTestFinished(() => {
    for (const socket of [reader, writer]) socket.destroy();
    server.close();
    rmSync(folder, { recursive: true, force: true });
  });
  const timer = new Promise<string>((resolve) => {
    const after = () => (resolve('waits by a timer'), { cancel: () => undefined });
    pollWrites(writer, { after, soon: (task) => void setImmediate(task) } as Timers);
  });
  writer.end(PAGE);
  return { reader, timer };
}

describe.skipIf(process.platform === 'win32')('a polled write', () => {
  test('needs no timer while the reader keeps up', async () => {
    const { reader, timer } = await writePage();
    const isWhole = reader.toArray().then((chunks) => Buffer.concat(chunks).equals(PAGE));
    expect(await Promise.race([timer, isWhole])).toBe(true);
  });

  test('leaves the event loop alone once the reader has stopped', async () => {
    expect(await (await writePage()).timer).toBe('waits by a timer');
  });
});
