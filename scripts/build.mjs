// Compiles src to dist. Run by `postprepare`, so that workers and the command line always start from
// built output. dist is emptied first: a renamed module must not live on there. Then the command line is put into one file
// and runs once, which leaves its compiled code beside it.
import { rmSync, chmodSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import path from 'node:path';
import { copyDeclarations, writePlainEntries } from './entries.mjs';
import { firstSteps } from './first_request.mjs';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const dist = path.join(root, 'dist');
const main = path.join(dist, 'cli', 'main.cjs');
rmSync(dist, { recursive: true, force: true });
const tsc = path.join(root, 'node_modules', 'typescript', 'bin', 'tsc');
// The bundles need no declarations, so those are written meanwhile.
const declared = compile('--emitDeclarationOnly');
if (!(await compile('--declaration', 'false', '--isolatedDeclarations', 'false'))) {
  await declared;
  process.exit(1);
}
const entry = path.join(dist, 'cli', 'main.js');
chmodSync(entry, 0o755);
writeFileSync(main, "#!/usr/bin/env node\nimport('./main.js');\n", { mode: 0o755 });
mkdirSync(path.join(dist, 'bundle'));
writePlainEntries(dist);
try {
  const { bundle } = await import('./bundle.mjs');
  await bundle(dist);
  await runOnce();
} catch (error) {
  // Where the bundler's native part is not installed, say: all works from the modules, it starts later.
  console.error(`the command line stays in many files and will start slowly: ${error.stack}`);
}
if (!(await declared)) process.exit(1);
copyDeclarations(dist);

/**
 * Returns whether tsc succeeded. With V8's defaults, its optimizer and collector would take the second core.
 * @type {(...flags: string[]) => Promise<boolean>}
 */
async function compile(...flags) {
  const v8 = ['--max-semi-space-size=64', '--max-inlined-bytecode-size-cumulative=100'];
  const args = [...v8, tsc, '--noCheck', '-p', path.join(root, 'tsconfig.json'), ...flags];
  const [status] = await once(
    spawn(process.execPath, args, { stdio: 'inherit', cwd: root }),
    'exit',
  );
  return status === 0;
}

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
