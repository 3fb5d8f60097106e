/** Links lead somewhere, examples have a runner, and the public API is documented. */
import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { PAGES, ROOT, blocksOf, textOf } from '../../support/pages.ts';

const withoutCode = (text: string): string => text.replaceAll(/^```[^]*?^```/gm, '');

/** Returns the anchors of a page's headings, as GitHub makes them. */
function anchorsOf(page: string): string[] {
  return [...withoutCode(textOf(page)).matchAll(/^#+ (.*)$/gm)].map(([, heading]) =>
    heading!
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

const GUIDES = ['test', 'bench', 'scripts'].map((folder) => `${folder}/README.md`);

test.each([...PAGES, 'CHANGELOG.md', 'SECURITY.md', ...GUIDES])(
  'the links of %s lead somewhere',
  (page) => {
    const links = withoutCode(textOf(page)).matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)/g);
    const broken = [...links].filter(([, file, anchor]) => {
      const target = file === '' ? page : path.posix.join(path.posix.dirname(page), file!);
      if (!existsSync(path.join(ROOT, target))) return true;
      return anchor !== undefined && !anchorsOf(target).includes(anchor);
    });
    expect(broken.map(([link]) => link)).toEqual([]);
  },
);

test('the pages link only to files that the package has', () => {
  const shipped: string[] = JSON.parse(textOf('package.json')).files;
  const outside = [...PAGES, 'CHANGELOG.md'].flatMap((page) =>
    [...withoutCode(textOf(page)).matchAll(/\]\((?!https?:)([^)#]+)/g)]
      .map(([, file]) => path.posix.join(path.posix.dirname(page), file!))
      .filter((file) => !shipped.some((one) => file === one || file.startsWith(`${one}/`)))
      .map((file) => `${page}: ${file}`),
  );
  expect(outside).toEqual([]);
});

test('the table of contents links every page, and the README links it', () => {
  expect(textOf('README.md')).toContain('](docs/README.md)');
  const contents = textOf('docs/README.md');
  const links = PAGES.filter((page) => page !== 'docs/README.md').map(
    (page) => `](${path.posix.relative('docs', page)})`,
  );
  expect(links.filter((link) => !contents.includes(link))).toEqual([]);
});

test('the source files that the architecture and the decisions name exist', () => {
  const sources = readdirSync(path.join(ROOT, 'src'), { recursive: true, encoding: 'utf8' }).map(
    (file) => `/src/${file.replaceAll('\\', '/')}`,
  );
  const text = textOf('docs/architecture.md') + textOf('docs/decisions.md');
  const named = text.match(/(?<=`)(?!test\/)[\w/]+\.ts(?=`)/g)!;
  expect(named.length).toBeGreaterThan(50);
  expect(named.filter((name) => !sources.some((file) => file.endsWith(`/${name}`)))).toEqual([]);
});

test('a script that is said to run an example exists', () => {
  const runners = PAGES.flatMap(blocksOf).flatMap((block) => block.runBy ?? []);
  expect(runners.length).toBeGreaterThan(3);
  expect(runners.filter((file) => !existsSync(path.join(ROOT, file)))).toEqual([]);
});

/** Files whose exported interfaces and classes are public. */
const API_FILES = [
  'src/base/model/api.ts',
  'src/base/model/transactions.ts',
  'src/base/model/result.ts',
  'src/base/model/records/typed_api.ts',
  'src/base/model/records/ordered_key.ts',
  'src/base/model/records/codecs.ts',
  'src/embedded/open.ts',
  'src/embedded/backups.ts',
  'src/server/start/server_api.ts',
  'src/protocol/client/buffered_writer.ts',
  'src/protocol/client/exactly_once_writer.ts',
  'src/testing/test_clock.ts',
  'src/testing/test_machine.ts',
];

/** Parts of `Env`, of the folder lock and of the HTTP API, which only Cellar calls. */
const INTERNAL = [
  'constructor',
  'nowMs',
  'monotonicMs',
  'setAddress',
  'followRows',
  'touchedRows',
  'commitOf',
  'returnTo',
];

test.each(API_FILES)('every method of %s is on some page', (file) => {
  const manual = PAGES.map(textOf).join('\n');
  const types = textOf(file).match(/^export (?:interface|class) [^]*?^}/gm)!;
  const methods = types.flatMap((type) =>
    [...type.matchAll(/^ {2}(?:static |async |override )*([a-z]\w*)(?:<.*>)?\(/gm)].map(
      (match) => match[1]!,
    ),
  );
  expect(methods.length).toBeGreaterThan(0);
  const isNamed = (name: string): boolean => new RegExp(`[.\`]${name}[(<\`]`).test(manual);
  expect(methods.filter((name) => !INTERNAL.includes(name) && !isNamed(name))).toEqual([]);
});

test('every exported function is on some page', () => {
  const manual = PAGES.map(textOf).join('\n').toLowerCase();
  const names = textOf('src/index.ts')
    .match(/^export \{[^}]*/gm)!
    .flatMap((list) => list.match(/(?<=[{,]\s+)[a-z]\w*/g) ?? []);
  expect(names.length).toBeGreaterThan(40);
  // A builder such as prefixFilter is documented under its class, PrefixFilter.
  expect(names.filter((name) => !manual.includes(name.toLowerCase()))).toEqual([]);
});
