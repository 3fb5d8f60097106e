// The code before the library's bundle, by which it finds its files in every kind of deployment.
import { CODECS } from './bundle_codecs.mjs';

/** The files that the library reads or starts by a computed path, relative to dist/bundle. */
const TRACED_FILES = [
  '../../package.json',
  '../io/worker_main.js',
  '../io/compiled_program.js',
  '../console',
  'jobs.cjs',
  'optional.js',
  ...CODECS.map(({ file }) => file),
];

/** The text of optional.js, which never runs. Tracers follow its imports; bundlers do not see it. */
export const OPTIONAL_IMPORTS = `import('@aws-sdk/client-s3');\n`;

export const BUILTIN = 'const __builtin = (name) => process.getBuiltinModule(name);';

/**
 * Jest's `jsdom` lacks these, although browsers and Node have them. They are defined as globals,
 * because the packages that the library loads need them too.
 */
const MISSING_GLOBALS = `for (const [owner, path, names] of [
  [globalThis, '', ['TextDecoder', 'TextEncoder', 'structuredClone']],
  [Symbol, 'Symbol.', ['asyncDispose', 'dispose']],
]) {
  for (const name of names) if (!(name in owner)) owner[name] = __builtin('vm').runInThisContext(path + name);
}`;

/**
 * An application may bundle the library as an ES module, which has neither `__filename` nor a
 * `require` for Node's own modules, and Turbopack makes up a `__filename`. A bundled library uses
 * the worker and the console of a package beside it. That is not found by `resolve`, for which Bun
 * would download one. `__load` avoids `require`, because webpack and Turbopack replace it by one
 * that knows only bundled modules.
 *
 * The last block never runs. It is for tracers of files to read, and minifiers cannot drop it.
 */
export const CORE_HEAD = `'use strict';
${BUILTIN}
${MISSING_GLOBALS}
const __file = (() => {
  const files = __builtin('fs'), paths = __builtin('path');
  const exists = (file) => { try { return files.existsSync(file); } catch { return false; } };
  const own = typeof __filename === 'string' && exists(__filename) ? __filename : process.argv[1] ?? process.execPath;
  if (paths.basename(own) === 'core.cjs') return own;
  for (let at = own; at !== paths.dirname(at); ) {
    at = paths.dirname(at);
    const folder = paths.join(at, 'node_modules/cellardb/dist/bundle');
    if (exists(folder)) return paths.join(files.realpathSync(folder), 'core.cjs');
  }
  return own;
})();
const __load = (name) => __builtin('module').createRequire(__file)(name);
if (globalThis.__cellarTraced) {
  const path = require('path');
  globalThis.__cellarTraced = [${TRACED_FILES.map((file) => `path.join(__dirname, '${file}')`).join(', ')}];
}
`;
