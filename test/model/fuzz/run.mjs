// Coverage-guided fuzzing: `npm run suite -- fuzz [--seconds 600] [TARGET…]`, one target after the other.
// Corpus, log and findings of each go to test/model/fuzz/dist/TARGET. Exits with 1 if any has a finding.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, openSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { build } from 'rolldown';

const here = import.meta.dirname;
const { values, positionals } = parseArgs({
  options: { seconds: { type: 'string' } },
  allowPositionals: true,
});
process.chdir(path.join(here, '../../..'));
const jazzer = path.join(here, 'node_modules/@jazzer.js/core/dist/cli.js');
if (!existsSync(jazzer)) spawnSync('npm', ['ci'], { cwd: here, stdio: 'inherit' });

/** Returns the command that starts Node. Jazzer's addon needs glibc 2.38, which conda-forge has. */
function nodeCommand() {
  const glibc = process.report.getReport().header.glibcVersionRuntime;
  if (glibc === undefined || Number(glibc.split('.')[1]) >= 38) return [process.execPath];
  const prefix = path.join(here, 'node_modules/.glibc');
  const lib = path.join(prefix, 'x86_64-conda-linux-gnu/sysroot/lib64');
  if (!existsSync(lib)) {
    const packages = ['-c', 'conda-forge', 'sysroot_linux-64=2.39', 'libstdcxx=14.2.0'];
    execFileSync('micromamba', ['create', '-qy', '-p', prefix, ...packages], { stdio: 'inherit' });
  }
  const loader = path.join(lib, 'ld-linux-x86-64.so.2');
  return [loader, '--library-path', `${lib}:${prefix}/lib`, process.execPath];
}
const [node, ...nodeArgs] = nodeCommand();

const bundle = path.join(here, `dist/targets-${process.pid}.cjs`);
await build({
  input: path.join(here, 'entry.ts'),
  platform: 'node',
  external: /^[a-z]|^@(?!oxc-project)/,
  logLevel: 'silent',
  transform: { target: 'node26' },
  output: { file: bundle, format: 'cjs', codeSplitting: false },
});
const { TARGETS } = createRequire(import.meta.url)(bundle);

const names = positionals.length > 0 ? positionals : Object.keys(TARGETS);
const budget = process.env.CELLAR_BUDGET_SECONDS ?? 600 * names.length;
const seconds = values.seconds ?? Math.max(1, Math.floor(budget / names.length));
for (const name of names) {
  if (!(name in TARGETS)) throw new Error(`${name} is none of ${Object.keys(TARGETS).join(', ')}`);
  const dir = path.join(here, 'dist', name);
  const corpus = path.join(dir, 'corpus');
  mkdirSync(corpus, { recursive: true });
  for (const [i, seed] of (await TARGETS[name].seeds()).entries()) {
    writeFileSync(path.join(corpus, `seed-${i}`), seed);
  }
  const log = path.join(dir, 'log');
  const output = openSync(log, 'w');
  const jazzerFlags = ['--disable_bug_detectors', '.*', '--timeout', '30000'];
  const fuzzerFlags = [
    `-max_total_time=${seconds}`,
    `-artifact_prefix=${dir}/finding-`,
    '-print_final_stats=1',
    '-rss_limit_mb=3072',
  ];
  const { status } = spawnSync(
    node,
    [...nodeArgs, jazzer, bundle, corpus, ...jazzerFlags, '--', ...fuzzerFlags],
    { env: { ...process.env, FUZZ_TARGET: name, FUZZ_DIR: dir }, stdio: [0, output, output] },
  );
  const inputs = /number_of_executed_units: (\d+)/.exec(readFileSync(log, 'utf8'))?.[1];
  const findings = readdirSync(dir).filter((file) => /^finding-(?!slow)[^.]*$/.test(file));
  console.log(`${name}: ${inputs} inputs, ${findings.length} findings; see ${log}`);
  if (status !== 0 || findings.length > 0) process.exitCode = 1;
}
