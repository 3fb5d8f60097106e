// Puts each codec's package into one CommonJS file of dist/bundle. LZ4's reads its binary from its
// own folder, which an application's bundle or trace would lack. XML's is an ES module, which
// Jest cannot load.
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { rolldown } from 'rolldown';

/** `read` matches the statements that read `binary`, and captures the name of their result. */
export const CODECS = [
  {
    name: 'lz4-wasm-nodejs',
    file: 'lz4.cjs',
    binary: 'lz4_wasm_nodejs_bg.wasm',
    read: /const path = require\('path'\)[^]*?const (bytes) = .*/,
  },
  { name: '@rgrove/parse-xml', file: 'xml.cjs' },
];

/**
 * A plugin that loads these files in place of the packages.
 * @type {import('rolldown').Plugin}
 */
export const codecFiles = {
  name: 'codec-files',
  resolveId: {
    filter: { id: CODECS.map(({ file }) => new RegExp(`^\\./${file}$`)) },
    handler: (id) => ({ id, external: true }),
  },
  transform: {
    filter: { code: CODECS.map(({ name }) => name) },
    handler: (code) =>
      code.replaceAll(/\bimport\(["'](.+?)["']\)/g, (call, source) => {
        const codec = CODECS.find(({ name }) => name === source);
        return codec ? `Promise.resolve().then(() => require('./${codec.file}'))` : call;
      }),
  },
};

/**
 * Writes the files, and returns the modules inside. Throws if a package has changed its loader.
 * @type {(dist: string) => Promise<string[]>}
 */
export async function writeCodecs(dist) {
  const inside = [];
  for (const { name, file, binary, read } of CODECS) {
    const input = createRequire(import.meta.url).resolve(name);
    const plugins = binary ? [inlining(input, binary, read)] : [];
    const build = await rolldown({ input, platform: 'node', plugins });
    const { output } = await build.generate({ format: 'cjs', comments: false });
    await build.close();
    writeFileSync(path.join(dist, 'bundle', file), output[0].code);
    inside.push(...output[0].moduleIds);
  }
  return inside;
}

/** @type {(input: string, binary: string, read: RegExp) => import('rolldown').Plugin} */
function inlining(input, binary, read) {
  const source = readFileSync(input, 'utf8');
  if (!read.test(source)) throw new Error(`cannot find where ${input} reads ${binary}`);
  const base64 = readFileSync(path.join(path.dirname(input), binary), 'base64');
  const inlined = source
    .replace(read, `const $1 = Buffer.from('${base64}', 'base64');`)
    // An application's bundle may have no `require`.
    .replace('require(`util`)', `process.getBuiltinModule('util')`);
  return { name: 'inlined', load: (id) => (id === input ? inlined : null) };
}
