/** The file and the empty table of a load. */
import { writeFileSync } from 'node:fs';
import { product } from '../txn/product.ts';
import type { Shape } from './shapes.ts';

export function writeCsv(csv: string, shape: Shape, records: number): void {
  const names = Object.keys({ ...shape.key, ...shape.fields });
  const field = (text = ''): string =>
    /[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
  const lines = Array.from({ length: records }, (_, i) => {
    const values = shape.record(i);
    return names.map((name) => field(values[name])).join(',');
  });
  writeFileSync(csv, `${[names.join(','), ...lines].join('\n')}\n`);
}

export async function declare(folder: string, shape: Shape, isIndexed: boolean): Promise<void> {
  const { open, declareTable, codecs, orderedKey } = await product();
  const [first, second] = Object.values(shape.key);
  const db = await open(folder);
  await declareTable(db, {
    name: 't',
    fields: Object.fromEntries(
      Object.entries(shape.fields).map(([name, type]) => [name, codecs[type]]),
    ),
    ...(second && { key: orderedKey(first!, second) }),
    indexes: isIndexed
      ? { byEmail: { on: ['email'], unique: true }, byCity: { on: ['city', 'visits'] } }
      : {},
  } as Parameters<typeof declareTable>[1]);
  await db.close();
}
