/**
 * Runs the library's bundle with V8's code cache (compiled_program.ts), so that the files of a test
 * suite need not compile it again. The build makes `dist/bundle/loader.cjs` of this file.
 *
 * Only `cellardb/testing` writes the cache. Without one, and wherever it could change more than the
 * speed, the bundle is loaded by an ordinary `require`.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { isContext, runInThisContext } from 'node:vm';
import type { Context } from 'node:vm';
import { PROGRAM_HEAD, PROGRAM_TAIL, codePath, compile } from '../compiled_program.ts';

const LOADER = 'loader.cjs';
const MAIN = 'core.cjs';
const BUNDLE_FILE = /^core(\.\w+)?\.cjs$/;
const TOOL_FLAG = /--(inspect|enable-source-maps|experimental-test-coverage)/;
const PRELOAD = /(?<!\S)(-r|--require|--import|--(experimental-)?loader)[= ]+("[^"]*"|\S+)/g;
/** The compilation is killed after this time, so an older lock is that of a killed process. */
const COMPILE_MS_MAX = 60_000;

/** The CommonJS module of the loader. A bundler's has no `filename`. */
type Loader = Pick<NodeJS.Module, 'require'> & { readonly filename?: string };

/** Whether the cache of the main file was found intact. Another V8 flag may still refuse it. */
let isCached = false;

/** Returns the exports of the bundle, or null if the caller has to `require` it. */
export function runLibrary(loader: Loader): unknown {
  const folder = folderOf(loader);
  if (folder === null || !existsSync(codePath(path.join(folder, MAIN)))) return null;
  const context = ownContext();
  if (context === null) return null;
  const load = (name: string): unknown => {
    if (!BUNDLE_FILE.test(name.replace(/^\.\//, ''))) return loader.require(name);
    const file = path.join(folder, name);
    const { script, isSound } = compileModule(file);
    if (name === MAIN) isCached = isSound;
    const run = (context === 'main' ? script.runInThisContext() : script.runInContext(context)) as (
      ...values: unknown[]
    ) => void;
    const module = { exports: {} };
    run(module.exports, load, module, file, folder);
    return module.exports;
  };
  return load(MAIN);
}

/**
 * Writes the cache, unless `runLibrary` has found it or another process is writing it. A child
 * process compiles, because that needs a flag of V8. Never throws.
 */
export function keepLibraryCode(loader: Loader): void {
  const folder = folderOf(loader);
  if (folder === null || isCached || ownContext() === null) return;
  const lock = path.join(folder, 'compiling.code');
  try {
    const lockedMs = statSync(lock, { throwIfNoEntry: false })?.mtimeMs;
    const nowMs = (runInThisContext('Date') as DateConstructor).now();
    if (lockedMs !== undefined && Math.abs(nowMs - lockedMs) > COMPILE_MS_MAX)
      rmSync(lock, { recursive: true });
    mkdirSync(lock);
    const program = 'require(process.argv[1]).compileLibrary(process.argv[2])';
    const args = ['-e', program, path.join(folder, LOADER), folder];
    // The child needs V8's flags, which the code records, but must not run preloaded modules.
    const NODE_OPTIONS = process.env['NODE_OPTIONS']?.replaceAll(PRELOAD, '');
    const env = { ...process.env, NODE_OPTIONS };
    const options = { env, stdio: 'ignore', timeout: COMPILE_MS_MAX, windowsHide: true } as const;
    process.getBuiltinModule('node:child_process').execFileSync(process.execPath, args, options);
    rmSync(lock, { recursive: true });
  } catch {
    // The folder is read-only or locked. After a failed child, the lock delays the next attempt.
  }
}

/** Compiles every function of the bundle and keeps the code, that of the main file last. */
export function compileLibrary(folder: string): void {
  const { setFlagsFromString } = process.getBuiltinModule('node:v8');
  const parts = readdirSync(folder).filter((name) => BUNDLE_FILE.test(name) && name !== MAIN);
  for (const name of [...parts, MAIN]) {
    setFlagsFromString('--no-lazy');
    const compiled = compileModule(path.join(folder, name));
    // The code records the flags, and only a V8 with the same ones takes it.
    setFlagsFromString('--lazy');
    compiled.keepCode(1);
  }
}

/** The id is a digest of the file, so a patched package never runs the code of the original. */
function compileModule(file: string): ReturnType<typeof compile> {
  const source = readFileSync(file);
  const id = createHash('sha256').update(source).digest().subarray(0, 16);
  return compile(file, PROGRAM_HEAD + source.toString('utf8') + PROGRAM_TAIL, id);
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
