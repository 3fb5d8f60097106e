// `node scripts/release/set_version.mjs VERSION` writes the version into every file of the current
// folder that names it, and dates the changelog. It changes nothing if it fails.
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';

const NUMBER = String.raw`\d+\.\d+\.\d+`;
const UNRELEASED = /^## Unreleased$/m;
const POMS = ['connectors/flink', 'kits/java'].concat(
  ['testing', 'hbase-testing-util', 'hbase1-testing-util', 'hbase3-testing-util', 'tests'].map(
    (name) => `kits/java/${name}`,
  ),
);
const IN_POM = String.raw`>io\.cellardb</groupId>\s*<artifactId>[\w-]+</artifactId>\s*<version>`;
const IN_PACKAGE = String.raw`"name": "cellardb",\s*"version": "`;
/** The manual also names earlier releases, so only the names of artifacts change. */
const IN_PAGE = String.raw`cellardb-|io\.cellardb:[\w-]+:|${IN_POM}`;
/** Each file, with the text before its version. */
const PLACES = {
  ...Object.fromEntries(POMS.map((folder) => [`${folder}/pom.xml`, IN_POM])),
  'kits/python/pyproject.toml': '^version = "',
  'src/io/version.ts': "VERSION = '",
  'test/unit/cli/testdata/shell.txt': '^Cellar ',
  'package-lock.json': IN_PACKAGE,
  'package.json': IN_PACKAGE,
};

/** @type {(file: string) => string} */
const read = (file) => readFileSync(file, 'utf8');

/** @type {(before: string) => RegExp} */
const versionAfter = (before) => new RegExp(`(?<=${before})${NUMBER}`, 'gm');

/**
 * Returns the changelog of the release. Throws unless `version` is a new release with unreleased
 * changes, or the newest one without any.
 * @type {(version: string) => string}
 */
function dateChangelog(version) {
  const text = read('CHANGELOG.md');
  const [newest] = text.match(versionAfter('^## '));
  const order = version.localeCompare(newest, 'en', { numeric: true });
  if (UNRELEASED.test(text) ? order <= 0 : order < 0) {
    throw new Error(`the version must be higher than ${newest}`);
  }
  if (order > 0 && !UNRELEASED.test(text)) {
    throw new Error(`CHANGELOG.md has no section "Unreleased": nothing is new since ${newest}`);
  }
  return text.replace(UNRELEASED, `## ${version} (${new Date().toISOString().slice(0, 10)})`);
}

/** @type {(version: string) => void} */
function setVersion(version) {
  if (!/^(0|[1-9]\d*)(\.(0|[1-9]\d*)){2}$/.test(version)) {
    throw new Error('a version has three numbers, as in 1.2.0');
  }
  const texts = new Map([['CHANGELOG.md', dateChangelog(version)]]);
  const pages = readdirSync('docs').filter((name) => name.endsWith('.md'));
  for (const page of ['README.md', ...pages.map((name) => `docs/${name}`)]) {
    texts.set(page, read(page).replaceAll(versionAfter(IN_PAGE), version));
  }
  for (const [file, before] of Object.entries(PLACES)) {
    if (!versionAfter(before).test(read(file))) throw new Error(`${file} names no version`);
    texts.set(file, read(file).replaceAll(versionAfter(before), version));
  }
  for (const [file, text] of texts) if (text !== read(file)) writeFileSync(file, text);
}

try {
  setVersion(process.argv[2] ?? '');
} catch (error) {
  console.error(`cannot release '${process.argv[2] ?? ''}': ${error.message}`);
  process.exitCode = 2;
}
