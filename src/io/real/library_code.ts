/**
 * Runs the library's bundle with V8's code cache (compiled_program.ts), so that a process or a test
 * file need not compile again what earlier ones have run. The build makes `dist/bundle/loader.cjs`
 * of this file. Wherever the cache could change more than the speed, an ordinary `require` is used.
 */
import { readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { isContext, runInThisContext } from 'node:vm';
import type { Context, Script } from 'node:vm';
import { ID_SIZE, PROGRAM_HEAD, PROGRAM_TAIL, compile, sumOf } from '../compiled_program.ts';

const LOADER = 'loader.cjs';
const MAIN = 'core.cjs';
const BUNDLE_FILE = /^core(\.\w+)?\.cjs$/;
/** Newer versions of `node --test` always pass the default `--inspect-port`, and `--inspect-publish-uid`. */
const TOOL_FLAG =
  /--(inspect(?!-port=127\.0\.0\.1:9229|-publish)|enable-source-maps|experimental-test-coverage)/;
/** In a realm of `node:vm`, each use of a global calls into Node. Fake timers replace none of these. */
const BOUND_GLOBALS =
  'const { Array, ArrayBuffer, BigInt, DataView, Float64Array, Infinity, Int32Array, JSON, Map, Math, Number, Object, Promise, Reflect, Set, String, Symbol, Uint32Array, Uint8Array } = globalThis;';
const SHARED_SCRIPTS = "globalThis[Symbol.for('cellardb.scripts')] ??= new Map()";
/** So many processes add the functions that they have run, because the first may run few. */
const WRITERS_MAX = 4;

/** The CommonJS module of the loader. A bundler's has no `filename`. */
type Loader = Pick<NodeJS.Module, 'require'> & { readonly filename?: string };

/** The files of this realm that `keepLibraryCode` has not seen yet. */
const loaded: ReturnType<typeof compile>[] = [];

/** Returns the exports of the bundle, or null if the caller has to `require` it. */
export function runLibrary(loader: Loader): unknown {
  const folder = folderOf(loader);
  const context = folder === null ? null : ownContext();
  if (folder === null || context === null) return null;
  const load = (name: string): unknown => {
    if (!BUNDLE_FILE.test(name.replace(/^\.\//, ''))) return loader.require(name);
    const file = path.join(folder, name);
    const script = context === 'main' ? compileModule(file) : compileOnce(file);
    const run = (context === 'main' ? script.runInThisContext() : script.runInContext(context)) as (
      ...values: unknown[]
    ) => void;
    const module = { exports: {} };
    run(module.exports, load, module, file, folder);
    return module.exports;
  };
  return load(MAIN);
}

/** Keeps the code that has been compiled so far, once for each file. Never throws. */
export function keepLibraryCode(): void {
  for (const { keepCode, worthKept } of loaded.splice(0)) keepCode(Math.max(worthKept, 0) + 1);
}

/** The realms of one process run the same script, so only the first reads, checks and keeps it. */
function compileOnce(file: string): Script {
  const scripts = runInThisContext(SHARED_SCRIPTS) as Map<string, Script>;
  const key = `${file} ${statSync(file).ctimeMs}`;
  return scripts.getOrInsertComputed(key, () => compileModule(file));
}

/** The id is a checksum of the file, so a patched package does not run the code of the original. */
function compileModule(file: string): Script {
  const source = readFileSync(file);
  const body = `${BOUND_GLOBALS}(function () {${source.toString('utf8')}\n})()`;
  const id = Buffer.concat([sumOf(source)], ID_SIZE);
  const compiled = compile(file, PROGRAM_HEAD + body + PROGRAM_TAIL, id);
  if (compiled.worthKept < WRITERS_MAX) loaded.push(compiled);
  return compiled.script;
}

/** Returns the bundle's folder, or null under a bundler, a debugger, coverage or another runtime. */
function folderOf({ filename }: Loader): string | null {
  const { env, execArgv, versions } = process;
  const isPlain =
    typeof filename !== 'string' ||
    path.basename(filename) !== LOADER ||
    ['bun', 'deno', 'electron'].some((runtime) => runtime in versions) ||
    env['CELLAR_BUNDLE'] === 'off' ||
    Boolean(env['NODE_V8_COVERAGE']) ||
    TOOL_FLAG.test(`${execArgv.join(' ')} ${env['NODE_OPTIONS']}`);
  return isPlain ? null : path.dirname(filename);
}

/**
 * Returns the realm in which this code runs, or null if it cannot be named. Jest gives each test
 * file one, and the library's arrays and errors must be those of the test.
 */
function ownContext(): Context | 'main' | null {
  if (runInThisContext('Object') === Object) return 'main';
  // Node calls a getter of the global object on the context that stands behind it.
  const probe = Symbol('context');
  const get = function (this: Context): Context[] {
    return [this];
  };
  if (!Reflect.defineProperty(globalThis, probe, { configurable: true, get })) return null;
  const [context] = Reflect.get(globalThis, probe) as [Context];
  Reflect.deleteProperty(globalThis, probe);
  return isContext(context) ? context : null;
}
