// Compiles and runs main.ts, which lists the options.
import { rmSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { newFolder, readSource, sources, transpile, writeBuilt } from '../../support/sim_build.mjs';

const folder = newFolder('indexes');
process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
process.on('SIGINT', () => process.exit(130));
for (const name of sources().filter((one) =>
  /^(src\/io\/|test\/model\/(programs|indexes)\/|test\/support\/local_reads)/.test(one),
)) {
  writeBuilt(folder, name, transpile(readSource(name), name));
}
await import(pathToFileURL(path.join(folder, 'test/model/indexes/main.js')).href);
