/** The connector, the kits and the manual name the version of the package. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { PAGES, textOf } from '../support/pages.ts';
import { scratchFolder } from '../support/processes.ts';

const { version } = JSON.parse(textOf('package.json'));

const PLACES = [
  ['package.json', /"version": "(.*)"/],
  ['package-lock.json', /"version": "(.*)"/],
  ['connectors/flink/pom.xml', /<version>(.*)-\$\{revision\}</],
  ['kits/java/pom.xml', /<version>(.*)</],
  ['kits/java/testing/pom.xml', /<version>(.*)</],
  ['kits/java/hbase-testing-util/pom.xml', /<version>(.*)</],
  ['kits/java/hbase1-testing-util/pom.xml', /<version>(.*)</],
  ['kits/java/hbase3-testing-util/pom.xml', /<version>(.*)</],
  ['kits/java/tests/pom.xml', /<version>(.*)</],
  ['kits/python/pyproject.toml', /^version = "(.*)"/m],
  ['src/io/version.ts', /VERSION = '(.*)'/],
  ['test/unit/cli/testdata/shell.txt', /^Cellar (\d.*)/m],
];

test.each(PLACES)('%s has the version of the package', (file, pattern) => {
  expect(pattern.exec(textOf(file))?.[1]).toBe(version);
});

test('the manual installs this version', () => {
  const artifact =
    /(?:cellardb-|io\.cellardb:[\w-]+:|>io\.cellardb<[^]*?<version>)(\d+\.\d+\.\d+)/g;
  const named = PAGES.flatMap((page) => [...textOf(page).matchAll(artifact)]);
  expect(new Set(named.map((match) => match[1]))).toEqual(new Set([version]));
});

test('a release sets the version everywhere, and takes no number that is used or malformed', () => {
  const cwd = scratchFolder();
  const files = {
    ...Object.fromEntries(PLACES.map(([file]) => [file, textOf(file)])),
    'README.md': 'Install cellardb-7.9.0.tgz. Release 7.9.0 is older.',
    'docs/kit.md': 'io.cellardb:kit:7.9.0-2',
    'CHANGELOG.md': '## Unreleased\n\n## 7.9.0\n',
  };
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(cwd, file)), { recursive: true });
    writeFileSync(path.join(cwd, file), text);
  }
  const read = (file) => readFileSync(path.join(cwd, file), 'utf8');
  const script = path.resolve('scripts/release/set_version.mjs');
  const set = (given) => spawnSync(process.execPath, [script, given], { cwd }).status;

  expect(['7.9.0', '7.8.1', 'v8.0.0', '8.0'].map(set)).toEqual([2, 2, 2, 2]);
  expect(Object.keys(files).map(read)).toEqual(Object.values(files));
  expect(['7.10.0', '7.10.0', '7.11.0'].map(set)).toEqual([0, 0, 2]);
  for (const [file, pattern] of PLACES) expect(pattern.exec(read(file))[1], file).toBe('7.10.0');
  expect(read('README.md')).toBe('Install cellardb-7.10.0.tgz. Release 7.9.0 is older.');
  expect(read('docs/kit.md')).toBe('io.cellardb:kit:7.10.0-2');
  expect(read('CHANGELOG.md')).toMatch(/^## 7\.10\.0 \(\d{4}-\d\d-\d\d\)\n\n## 7\.9\.0\n$/);
});
