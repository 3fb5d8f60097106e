// TypeScript writes its helpers for `using` into every module that needs them. A bundle needs one copy.
const HELPERS = /^var __addDisposableResource = [^]*?^\}\)\(typeof SuppressedError [^]*?^\}\);$/m;
const MODULE = '\0using-helpers';
const NAMES = '{ __addDisposableResource, __disposeResources }';

/**
 * Returns a plugin that moves these helpers into one module.
 * @returns {import('rolldown').Plugin}
 */
export function sharedHelpers() {
  let helpers = '';
  return {
    name: 'shared-helpers',
    resolveId: (source) => (source === MODULE ? source : null),
    load: (id) => (id === MODULE ? `${helpers}\nexport ${NAMES};` : null),
    transform(code, id) {
      const found = id === MODULE ? null : HELPERS.exec(code);
      if (found === null) return null;
      helpers = found[0];
      return code.replace(helpers, `import ${NAMES} from ${JSON.stringify(MODULE)};`);
    },
  };
}
