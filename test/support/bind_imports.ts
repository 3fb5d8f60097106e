import type { Plugin } from 'vite';

/** A named import of one of our modules, as Vite prints it once the types are removed. */
const NAMED_IMPORT = /^import (\{[^}\n]*\}) from ("\.[^"]*\.ts"|"node:buffer");$/gm;

/**
 * Returns a Vite plugin that copies imported names into constants. Vitest otherwise calls a getter
 * at each use of a name, which V8 cannot inline. The meaning is the same as long as no module
 * reassigns an export or is part of a cycle. Lines keep their numbers, so source maps stay valid.
 */
export function bindImports(): Plugin {
  return {
    name: 'bind-imports',
    enforce: 'post',
    transform(source) {
      const code = source.replaceAll(NAMED_IMPORT, (_, names: string, from: string, at: number) => {
        const pattern = names.replaceAll(' as ', ': ');
        return `import * as __module${at} from ${from}; const ${pattern} = __module${at};`;
      });
      return { code, map: null };
    },
  };
}
