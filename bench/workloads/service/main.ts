/**
 * What many watches and many stores cost a service.
 *
 *     npm run bench -- service [--part watches|changing|stores] [--rounds 7] [--dir FOLDER]
 */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import { measureStores } from './stores.ts';
import { measureWatches } from './watches.ts';

const { values: flags } = parseArgs({
  options: {
    part: { type: 'string' },
    rounds: { type: 'string', default: '7' },
    dir: { type: 'string', default: tmpdir() },
  },
});
using scratch = mkdtempDisposableSync(`${flags.dir}/cellar-bench-service-`);
const folder = scratch.path;
// The stores come first, because they report the peak memory of this process.
if ((flags.part ?? 'stores') === 'stores') await measureStores(`${folder}/stores`);
if (flags.part !== 'stores')
  await measureWatches(`${folder}/watches`, Number(flags.rounds), flags.part);
