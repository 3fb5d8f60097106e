// Compiles src to dist. Run by `postprepare`, so that workers and the command line always start from
// built output. dist is emptied first: a renamed module must not live on there. Then the command line is put into one file
// and runs once, which leaves its compiled code beside it.
import { rmSync, chmodSync, mkdtempSync } from 'node:fs';
import { execFileSync, spawn } from 'node:child_process';
import { tmpdir } from 'node:os';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import path from 'node:path';
import { bundle } from './bundle.mjs';
import { compile } from './compile.mjs';
import { firstSteps } from './first_request.mjs';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const dist = path.join(root, 'dist');
const main = path.join(dist, 'cli', 'main.cjs');
rmSync(dist, { recursive: true, force: true });
await compile(path.join(root, 'src'), dist);
chmodSync(path.join(dist, 'cli', 'main.js'), 0o755);
await bundle(dist);
await runOnce();
// The server's failure is ignored, because a sandbox may forbid listening. The program must start.
execFileSync(process.execPath, [main, '--version']);

/** A server that is talked to, so that what the first requests of others need is compiled, too. */
async function runOnce() {
  const dir = mkdtempSync(path.join(tmpdir(), 'cellar-build-'));
  const args = [main, 'serve', dir, '--port', '0', '--json', '--stop-with-input'];
  const server = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'ignore'] });
  const ended = new Promise((resolve, reject) => {
    server.once('error', reject).once('exit', resolve);
  });
  try {
    for await (const line of createInterface({ input: server.stdout })) {
      await firstSteps(JSON.parse(line).rpc);
      break;
    }
  } finally {
    server.stdin.end();
    await ended;
    rmSync(dir, { recursive: true });
  }
}
