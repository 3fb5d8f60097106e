/** What each release wrote (write_data.mjs), and the cells of that data. */
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import type { Connection, ScanOptions } from '../../src/index.ts';

/** The commit of each published release. `0.1.0-2` is the second release that reports 0.1.0. */
export const COMMITS = {
  '0.1.0': 'c8962ba',
  '0.1.0-2': 'bb5429d',
  '0.2.0': 'f2c2e52f',
  '0.3.0': '38d85fbc',
  '0.4.0': 'bfd7c640',
  '0.5.0': '0105fc0e',
  '0.6.0': 'a57c486e',
  '0.7.0': '2c7b09eb',
  '0.8.0': 'ff094c17',
  '0.9.0': 'a3a2a9a6',
  '0.10.0': '28a98993',
};
const RECORDED = readdirSync(import.meta.dirname).flatMap(
  (name) => /^data-(.+)\.json\.gz$/.exec(name)?.[1] ?? [],
);
/** The published releases, and then any that `npm run release` has prepared. */
export const RELEASES = [...new Set([...Object.keys(COMMITS), ...RECORDED])];
export type Release = string;

const archives = new Map<Release, ReturnType<typeof readArchive>>();

export function dataOf(release: Release) {
  if (!archives.has(release)) archives.set(release, readArchive(release));
  return archives.get(release)!;
}

function readArchive(release: Release) {
  const archive = readFileSync(path.join(import.meta.dirname, `data-${release}.json.gz`));
  return JSON.parse(gunzipSync(archive).toString()) as {
    tsos: { early: string; beforeDelete: string };
    files: Record<string, string | null>;
  };
}

export const EARLY = [
  'ann G?:note@1=first',
  'ann f:city@1=Oslo',
  'bob f:city@1=Rome',
  'zoe f:city@1=Lima',
];
const ANN = ['ann G?:note@1=first', 'ann f:city@3=Paris', 'ann f:city@2=Bergen'];
export const BEFORE_DELETE = [...ANN, 'bob f:city@1=Rome', 'zoe f:city@1=Lima'];
export const BACKED_UP = [...ANN, 'eve f:city@5=Cairo', 'zoe f:city@1=Lima'];
export const LAST = [...ANN, 'eve f:city@5=Cairo', 'ian f:city@6=Quito', 'zoe f:city@1=Lima'];

export async function cellsOf(db: Connection, table: string, options: ScanOptions = {}) {
  const text = (bytes: Uint8Array | string) => Buffer.from(bytes).toString();
  const lines = [];
  for await (const row of db.table(table).scan({ versions: 10, ...options })) {
    for (const { family, qualifier, ts, value } of row.cells) {
      lines.push(`${row.rowText} ${text(family)}:${text(qualifier)}@${ts}=${text(value)}`);
    }
  }
  return lines;
}
