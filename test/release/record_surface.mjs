// Records a release in the list of surfaces, whose lines are `FIRST_RELEASE ITEM`. It replaces the
// lines of that release, and keeps all others. ITEMS is a file with the output of surface.mjs.
//
//   node test/release/record_surface.mjs VERSION ITEMS test/release/surface.txt
import { readFileSync, renameSync, writeFileSync } from 'node:fs';

const [version, items, list] = process.argv.slice(2);
if (!version || !items || !list) throw new Error('usage: record_surface.mjs VERSION ITEMS LIST');

/** @type {(file: string) => string[]} */
const linesOf = (file) => readFileSync(file, 'utf8').match(/.+/g) ?? [];

const kept = linesOf(list).filter((line) => !line.startsWith(`${version} `));
const known = new Set(kept.map((line) => line.slice(line.indexOf(' ') + 1)));
const added = linesOf(items).flatMap((item) => (known.has(item) ? [] : `${version} ${item}`));
// An interrupted write must not cut off the earlier releases.
writeFileSync(`${list}.tmp`, `${[...kept, ...added].join('\n')}\n`);
renameSync(`${list}.tmp`, list);
