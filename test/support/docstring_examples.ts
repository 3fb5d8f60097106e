/** The examples in the docstrings of the built declarations. test/README.md has the conventions. */
import path from 'node:path';
import ts from 'typescript';
import { ROOT, blocksOf } from './pages.ts';

/** The methods that must have an example: all of a type, or the one after the dot. */
const WITH_EXAMPLES = [
  'Backups',
  'DeclaredTable',
  'GroupTransaction',
  'PortableTransaction',
  'StoreConnection.transact',
  'Table',
  'TableIndex',
  'TransactionalConnection.transact',
  'TypedTable',
  'TypedTransaction',
  'WideTransaction',
];

/** One overload of a method. */
export interface Method {
  readonly type: string;
  readonly name: string;
  /** The code of its `@example`; empty if it has none. */
  readonly example: string;
}

/** Returns each overload of the methods that must have an example, inherited ones included. */
export function readMethods(root: string = ROOT): Method[] {
  const entry = path.join(root, 'dist/bundle/library.d.ts');
  const program = ts.createProgram([entry], {
    module: ts.ModuleKind.NodeNext,
    noLib: true,
    types: [],
  });
  const checker = program.getTypeChecker();
  const library = checker.getSymbolAtLocation(program.getSourceFile(entry)!)!;
  return WITH_EXAMPLES.flatMap((wanted) => {
    const [type, only] = wanted.split('.') as [string, string?];
    const symbol = checker.getAliasedSymbol(checker.tryGetMemberInModuleExports(type, library)!);
    const methods = checker
      .getPropertiesOfType(checker.getDeclaredTypeOfSymbol(symbol))
      .filter(({ name }) => only === undefined || name === only)
      .flatMap((member) =>
        checker
          .getTypeOfSymbol(member)
          .getCallSignatures()
          .map((one) => ({ type, name: member.name, example: exampleOf(one.getDeclaration()) })),
      );
    if (methods.length === 0) throw new Error(`${wanted} names no method`);
    return methods;
  });
}

function exampleOf(declaration: ts.Node): string {
  const tag = ts.getJSDocTags(declaration).find(({ tagName }) => tagName.text === 'example');
  return /^```js\n([^]*)^```$/m.exec(ts.getTextOfJSDocComment(tag?.comment) ?? '')?.[1] ?? '';
}

/**
 * Returns one program that runs each example in a new folder, after the setup that the reference
 * shows. It prints the method's name first, so that a wrong output can be traced.
 */
export function programOf(methods: readonly Method[], root: string = ROOT): string {
  const home = path.join(root, 'scripts/api_reference/home.md');
  const [imports, ...setup] = blocksOf(home)[0]!.code.split('\n');
  const distinct = new Map(methods.map((method) => [method.example, method]));
  const runs = [...distinct.values()].map(
    ({ type, name, example }) => `{
process.chdir(mkdtempSync(home + '/${type}.${name}-'));
console.log('${type}.${name}'); // ${type}.${name}
${setup.join('\n')}${example}await db.close();
}\n`,
  );
  const head = `import { mkdtempSync } from 'node:fs';\nconst home = process.cwd();\n`;
  return `${imports}\n${head}${runs.join('')}`;
}
