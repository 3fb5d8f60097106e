// Runs a simulator in a process of its own: its main.ts, a mutant or null as JSON, then its arguments.
import { enableCompileCache, flushCompileCache, registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';
import { mutated } from '../../support/mutate.mjs';

const ROOT = new URL('../../../', import.meta.url);
const [file, json, ...words] = process.argv.slice(2);
const mutant = JSON.parse(json);
registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    const isMutated = mutant !== null && url === new URL(mutant.file, ROOT).href;
    return isMutated ? { ...loaded, source: mutated(mutant) } : loaded;
  },
});
// The cache halves the start. Node checks each entry against the source, so it keeps no mutant alive.
enableCompileCache(fileURLToPath(new URL('node_modules/.cache/cellar-sim', ROOT)));
const { main } = await import(new URL(file, ROOT));
// A process whose mutant is caught is killed, and would save nothing.
flushCompileCache();
process.exitCode = await main(words, (line) => console.log(line));
