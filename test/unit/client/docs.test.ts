/** The examples of the library's pages print the same through `connect()`. */
import { readFileSync } from 'node:fs';
import { inspect } from 'node:util';
import ts from 'typescript';
import { expect, test } from 'vitest';
import * as client from '../../../src/client/index.ts';
import * as cellar from '../../../src/index.ts';
import { HBASE_URL, dropAll, uniqueName } from '../../support/backends.ts';

const AsyncFunction = Object.getPrototypeOf(async () => undefined).constructor;

/** Statements that no connection can run: synchronous reads and serving. */
const LOCAL = /getSync|\bserver\b|db\.status\(\)|durablePoint/;
/** Statements that use what only Cellar has, or a value that such a statement made. */
const CELLAR_ONLY =
  /typeof first|nonce|explain|\bwhy\b|asOf|\bpin\b|[pP]ins?\(|\bsame\b|db\.(tso|files|sync)\(|onHidden|\brefusal\b/;
/** These print what others have created on a shared cluster. */
const GLOBAL = /listNamespaces|listSnapshots/;

/** Runs the page's statements but the skipped, and compares what they print with their comments. */
async function runPage(
  page: string,
  skipped: RegExp[],
  names: object,
  rename = (code: string) => code,
) {
  const text = readFileSync(new URL(`../../../docs/${page}`, import.meta.url), 'utf8');
  const code = rename(
    [...text.matchAll(/```js\n([\s\S]*?)```/g)].map((match) => match[1]).join(''),
  );
  const kept = ts
    .createSourceFile('page.js', code, ts.ScriptTarget.Latest, true)
    .statements.filter(
      (one) =>
        !ts.isImportDeclaration(one) && !skipped.some((pattern) => pattern.test(one.getText())),
    )
    .map((one) => code.slice(one.getStart(), code.indexOf('\n', one.end)))
    .join('\n');
  const printed: string[] = [];
  const log = (...values: unknown[]) =>
    printed.push(
      values
        .map((v) => (typeof v === 'string' ? v : inspect(v)))
        .join(' ')
        .replaceAll(/\s+/g, ' '),
    );
  const scope = { ...cellar, ...client, console: { log }, ...names };
  await new AsyncFunction(...Object.keys(scope), kept)(...Object.values(scope));
  expect(printed).toEqual(
    [...kept.matchAll(/console\.log\(.*\); \/\/ (.*)$/gm)].map((match) => match[1]),
  );
  return printed.length;
}

const opening = (url: string) => ({
  open: (folder?: string, { strict = false } = {}) =>
    folder === undefined ? cellar.open() : client.connect(url, { strict }),
});

test.each([
  { page: 'api.md', printsMin: 29 },
  { page: 'history.md', printsMin: 4 },
])('$page on a Cellar server', async ({ page, printsMin }) => {
  await using server = await cellar.startServer();
  const printed = await runPage(page, [LOCAL], opening(`hbase+rpc://${server.addresses.rpc}`));
  expect(printed).toBeGreaterThanOrEqual(printsMin);
});

test.runIf(HBASE_URL !== undefined)(
  'the API page on Apache HBase',
  { timeout: 600_000 },
  async () => {
    await using db = await client.connect(HBASE_URL!);
    const name = uniqueName();
    const rename = (code: string) => code.replaceAll(/'(app|monday)\b/g, `'${name}`);
    try {
      expect(
        await runPage('api.md', [LOCAL, CELLAR_ONLY, GLOBAL], opening(HBASE_URL!), rename),
      ).toBeGreaterThan(18);
    } finally {
      await dropAll(db, name);
    }
  },
);

test('the cluster page', async () => {
  await using server = await cellar.startServer();
  const connect = () => client.connect(`hbase+rpc://${server.addresses.rpc}`, { native: true });
  expect(await runPage('cluster.md', [], { connect })).toBeGreaterThan(2);
});
