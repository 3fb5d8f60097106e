/** Runs the examples of the pages that need a cluster, with the built package, on Apache HBase. */
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { HBASE_URL, dropAll } from '../../support/backends.ts';
import { scratchFolder, serve } from '../../support/processes.ts';

const BLOCK =
  /<!-- run by test\/interop\/hbase-cluster\/pages.cluster.ts -->\n```(js|sh)\n([^]*?)```/g;
const PAGE_URL = 'hbase+zk://zk1:2181/hbase';

async function runProgram(code: string, cwd: string): Promise<void> {
  writeFileSync(`${cwd}/example.mjs`, code);
  const { stdout } = await promisify(execFile)(process.execPath, ['example.mjs'], { cwd });
  const wanted = [...code.matchAll(/console\.log\(.*\); \/\/ (.*)$/gm)].map((match) => match[1]);
  expect(stdout.trimEnd().split('\n')).toEqual(wanted);
}

/** Runs each line. One that serves a folder gets a free port, which then stands for `myhost:2181`. */
async function runCommands(code: string, cwd: string): Promise<void> {
  const env = { ...process.env, PATH: `${cwd}/node_modules/.bin:${process.env['PATH']}` };
  let address = '';
  for (const line of code.replaceAll('\\\n', '').trim().split('\n')) {
    const served = /^cellar serve --data (\w+).* &$/.exec(line)?.[1];
    if (served !== undefined) {
      ({ address } = await serve(`${cwd}/${served}`));
      continue;
    }
    const command = line.replace('myhost:2181', address);
    const { stdout } = await promisify(execFile)('bash', ['-c', command], { cwd, env });
    expect(stdout, line).toContain(/# => (.*)/.exec(line)?.[1] ?? '');
  }
}

test.for([
  { page: 'docs/cluster.md', tables: ['accounts'] },
  { page: 'docs/migration.md', tables: ['people'] },
])('$page', async ({ page, tables }) => {
  const folder = scratchFolder();
  mkdirSync(`${folder}/node_modules/.bin`, { recursive: true });
  symlinkSync(path.resolve('.'), `${folder}/node_modules/cellardb`);
  symlinkSync(path.resolve('dist/cli/main.cjs'), `${folder}/node_modules/.bin/cellar`);
  onTestFinished(async () => {
    await using db = await connect(HBASE_URL!);
    for (const table of tables) await dropAll(db, table);
  });
  const text = readFileSync(page, 'utf8').replaceAll(PAGE_URL, HBASE_URL!);
  const blocks = [...text.matchAll(BLOCK)];
  expect(blocks).toHaveLength(2);
  for (const [, language, code] of blocks) {
    await (language === 'js' ? runProgram : runCommands)(code!, folder);
  }
});
