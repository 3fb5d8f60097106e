/** A connection passes from one copy of the package to another, and through a tracer. Needs a build. */
import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { codecs, declareTable, typedTable } from '../../../src/index.ts';
import { BACKENDS, uniqueName } from '../../support/backends.ts';
import { ROOT } from '../../support/pages.ts';
import { scratchFolder } from '../../support/processes.ts';

const USERS = `{ name: 'users', fields: { email: b.codecs.text }, indexes: { byEmail: { on: ['email'], unique: true } } }`;

/** Returns the result of `body`, which has a connection of the copy `a`, and the copy `b`. */
function withCopies(body: string, isOtherBuild = false): unknown {
  const copy = scratchFolder();
  const filter = (file: string) => !/cellar\.[\w.-]+$|\.code$/.test(file);
  for (const name of ['package.json', 'dist/bundle'])
    cpSync(`${ROOT}/${name}`, `${copy}/${name}`, { recursive: true, filter });
  const loader = `${copy}/dist/bundle/loader.cjs`;
  if (isOtherBuild)
    writeFileSync(
      loader,
      readFileSync(loader, 'utf8').replace(/'cellardb\.[\da-f]{16}'/, "'other'"),
    );
  const program = `
    const [a, b] = ${JSON.stringify([ROOT, copy])}.map((root) => require(root + '/dist/bundle/library.cjs'));
    a.open().then(async (db) => console.log(JSON.stringify(await (async () => { ${body} })())));`;
  const { stdout, stderr } = spawnSync(process.execPath, ['-e', program], { encoding: 'utf8' });
  expect(stderr).toBe('');
  return JSON.parse(stdout);
}

test("another copy declares a table, knows the connection's errors, and follows its work", () => {
  const body = `
    const users = await b.declareTable(db, ${USERS});
    await db.transact(async (tx) => users.within(tx).put('ada', { email: 'a' }));
    const twice = await users.put('bo', { email: 'a' }).catch((error) => error);
    const beside = await db.transact(async (tx) => users.within(tx).put('cy', await users.get('ada'))).catch((error) => error);
    return [(await users.index('byEmail').get(['a'])).row, twice instanceof b.DuplicateValueException, beside.mistake];`;
  expect(withCopies(body)).toEqual(['ada', true, 'CELLAR_READ_BESIDE_TX']);
});

test("another release's connection is refused before any change", () => {
  const body = `return [await b.declareTable(db, ${USERS}).catch((error) => error.message), await db.admin.listTables()];`;
  expect(withCopies(body, true)).toEqual([expect.stringContaining('load one release'), []]);
});

describe.each(BACKENDS.filter(({ isNative }) => !isNative))('a tracer around $name', (backend) => {
  const spans: string[] = [];
  const traced = (object) =>
    new Proxy(object, {
      get(target, name: string) {
        const member = Reflect.get(target, name);
        if (typeof member !== 'function') return member;
        return (...args) => {
          spans.push(`cellar.${name}`);
          const result = member.apply(target, args);
          return name === 'table' ? traced(result) : result;
        };
      },
    });
  const fields = { email: codecs.text };

  test('keeps indexes right, in transactions and pins too, and its close waits for writes', async () => {
    const [opened, name] = [await backend.open(), uniqueName()];
    const db = traced(opened.db);
    const indexes = { byEmail: { on: ['email'], unique: true } };
    const users = await declareTable(db, { name, fields, indexes, expiry: 'record' });
    await users.put('ada', { email: 'a' });
    const pin = await db.snapshot();
    await db.transact((tx) => users.within(traced(tx)).update('ada', { email: 'b' }));
    await expect(users.put('bo', { email: 'b' })).rejects.toThrow('byEmail');
    const rowOf = async (view, email) => (await view.index('byEmail').get([email]))?.row;
    const found = [rowOf(users, 'a'), rowOf(users, 'b'), rowOf(users.within(traced(pin)), 'a')];
    expect(await Promise.all(found)).toEqual([undefined, 'ada', 'ada']);
    await pin.release();

    await typedTable(db.table(name), { 'd:email': codecs.text }).exists('ada');
    expect(spans).toContain('cellar.exists');
    const copied = { admin: db.admin, table: (one) => ({ ...opened.db.table(one) }) };
    await expect(declareTable(copied, { name, fields })).rejects.toThrow("Cellar's own table");
    const late = ['c', 'd', 'e'].map((email) => users.put('cy', { email }));
    await db.close();
    await Promise.all(late);
    await opened.close();
  });
});
