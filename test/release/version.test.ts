/** The connector, the kits and the manual name the version of the package. */
import { expect, test } from 'vitest';
import { PAGES, textOf } from '../support/pages.ts';

const { version } = JSON.parse(textOf('package.json'));

test.each([
  ['package-lock.json', /"version": "(.*)"/],
  ['connectors/flink/pom.xml', /<version>(.*)-\$\{revision\}</],
  ['kits/java/pom.xml', /<version>(.*)</],
  ['kits/java/testing/pom.xml', /<version>(.*)</],
  ['kits/java/hbase-testing-util/pom.xml', /<version>(.*)</],
  ['kits/java/tests/pom.xml', /<version>(.*)</],
  ['kits/python/pyproject.toml', /^version = "(.*)"/m],
])('%s has the version of the package', (file, pattern) => {
  expect(pattern.exec(textOf(file))?.[1]).toBe(version);
});

test('the manual installs this version', () => {
  const artifact =
    /(?:cellardb-|io\.cellardb:[\w-]+:|>io\.cellardb<[^]*?<version>)(\d+\.\d+\.\d+)/g;
  const named = PAGES.flatMap((page) => [...textOf(page).matchAll(artifact)]);
  expect(new Set(named.map((match) => match[1]))).toEqual(new Set([version]));
});
