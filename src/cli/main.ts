#!/usr/bin/env node
/**
 * The entry point of `cellar`. It runs the bundle of the whole command line (scripts/bundle.mjs),
 * which starts in a third of the time, with V8's code cache from earlier runs. It runs the separate
 * modules if there is no bundle, under a debugger, with source maps, or with CELLAR_BUNDLE=off.
 *
 * The build also converts this module to CommonJS, main.cjs, which is the installed command. Node
 * then starts a fifth sooner, without its ES module loader. So this file has no top-level `await`.
 */
import { fileURLToPath } from 'node:url';
// Not through io/index.ts, which would load the modules that the bundle replaces.
import { hasModules, runCompiled } from '../io/compiled_program.ts';
import type { CompiledProgram } from '../io/compiled_program.ts';

/** `serve` compiles more of the program than any other command, so its code cache is preferred. */
const WORTH_OF_SERVE = 2;
const WORTH = 1;

const isForDebugging =
  process.env['CELLAR_BUNDLE'] === 'off' ||
  process.execArgv.some((flag) => /^--(inspect|enable-source-maps)/.test(flag));

function bundled(): CompiledProgram | null {
  if (isForDebugging && hasModules()) return null;
  return runCompiled(fileURLToPath(new URL('../bundle/cellar.cjs', import.meta.url)));
}

async function start(): Promise<void> {
  const bundle = bundled();
  if (bundle === null) {
    const { main } = await import('./program.ts');
    return main();
  }
  const { main } = bundle.exports as { main: () => Promise<void> };
  await main();
  bundle.keepCode(process.argv[2] === 'serve' ? WORTH_OF_SERVE : WORTH);
}

// An error ends the process as an unhandled rejection.
void start();
