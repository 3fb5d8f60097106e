// Opens the folder in its argument, and prints `open` or the error's code. After a byte on its
// standard input it puts rows without end, and prints the number of each acknowledged one. Until
// then it is stalled, so it has no heartbeat.
import { readSync, writeSync } from 'node:fs';
import { open } from '../../../dist/bundle/library.js';
import { rowOf } from './support.mjs';

const report = (text) => writeSync(1, `${text}\n`);
const db = await open(process.argv[2]).catch((error) => {
  report(error.code);
  process.exit(1);
});
report('open');
if (readSync(0, Buffer.alloc(1)) === 0) process.exit(1);
for (let index = (await db.table('t').scan().nextBatch(100_000)).length; ; index++) {
  const [key, value] = rowOf(index);
  await db.table('t').put(key, { 'f:q': value });
  report(index);
  if (index % 20 === 0) db.admin.flush().catch((error) => report(error.message));
}
