/** The folders with the indexes that 0.9.0 built (release/write_indexes.mjs). */
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { TestMachine } from '../../src/testing/index.ts';

const archive = readFileSync(new URL('../release/indexes-0.9.0.json.gz', import.meta.url));
const { files } = JSON.parse(gunzipSync(archive).toString());

/** Returns a machine that has them, a minute after they were written. */
export async function unpackIndexes(): Promise<TestMachine> {
  const machine = new TestMachine({ now: Date.UTC(2024, 0, 1, 0, 1) });
  const { fs } = machine.env;
  for (const [name, content] of Object.entries<string | null>(files)) {
    await fs.ensureFolder(content === null ? `/${name}` : posix.dirname(`/${name}`));
    if (content === null) continue;
    const file = await fs.open(`/${name}`, 'write');
    await file.write(Buffer.from(content, 'base64'), 0);
    await file.close();
  }
  return machine;
}
