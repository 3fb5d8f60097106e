/** `connect()` with TLS, and in a process of its own. Needs openssl and the built output. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { createServer } from 'node:tls';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { proxiedServer } from '../../support/proxy.ts';
import { scratchFolder } from '../../support/processes.ts';

const run = promisify(execFile);

test('TLS with a client certificate', async () => {
  const folder = scratchFolder();
  const command =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert -subj /CN=test -addext subjectAltName=IP:127.0.0.1';
  await run('openssl', command.split(' '), { cwd: folder });
  const [key, cert] = ['key', 'cert'].map((name) =>
    readFileSync(path.join(folder, name), 'utf8'),
  ) as [string, string];
  const tls = { key, cert, ca: cert };
  await using proxy = await proxiedServer((accept) =>
    createServer({ ...tls, requestCert: true }, accept),
  );
  await using db = await connect(proxy.url, { tls, native: true });
  await db.table('t').put('a', { 'f:a': 'x'.repeat(200_000) });
  expect((await db.table('t').get('a'))?.text('f:a')).toHaveLength(200_000);
  await expect(connect(proxy.url)).rejects.toThrow(/pass the option tls/);
  await expect(connect(proxy.url, { tls: true })).rejects.toThrow(/self.signed/);
  await expect(connect(proxy.url, { tls: { ca: cert } })).rejects.toThrow(/certificate/);
});

test.each([true, false])(
  'an open, idle connection lets the process end (native: %s)',
  async (native) => {
    await using proxy = await proxiedServer();
    const program = `import { connect } from 'cellardb';
    const db = await connect('${proxy.url}', { native: ${native} });
    await db.table('t').put('a', { 'f:a': '1' });
    await db.table('t').scan({ maxResultSizeBytes: 1 }).nextBatch(1);
    console.log(await db.admin.listTables());`;
    const options = { cwd: import.meta.dirname, timeout: 30_000 };
    const { stdout } = await run(process.execPath, ['--input-type=module', '-e', program], options);
    expect(stdout).toContain("'t'");
  },
);
