/** SPLITS_FILE: a text file with one split key a line, `\xNN` for bytes, as HBase's shell reads it. */
import { fromStringBinary } from '../../base/cell/index.ts';
import type { FileSystem } from '../../io/index.ts';
import type { TableSpec } from '../../base/model/index.ts';
import { decodeText } from '../../base/text/index.ts';

/** The spec with SPLITS in place of SPLITS_FILE. Throws FileNotFoundException. */
export async function readSplitKeys(spec: TableSpec, fs: FileSystem): Promise<TableSpec> {
  const found = Object.keys(spec).find((key) => key.toUpperCase() === 'SPLITS_FILE');
  const path = found === undefined ? undefined : spec[found];
  if (typeof path !== 'string') return spec;
  const text = await decodeText(await fs.readFile(path), { name: path });
  const keys = text.split(/[\r\n]/).filter((line) => line.trim() !== '');
  const rest = Object.fromEntries(Object.entries(spec).filter(([key]) => key !== found));
  return { ...rest, name: spec.name, SPLITS: keys.map((line) => fromStringBinary(line)) };
}
