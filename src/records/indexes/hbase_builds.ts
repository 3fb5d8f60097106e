/** Builds and completes an index on Apache HBase. */
import { NO_BYTES, equalBytes } from '../../base/cell/index.ts';
import { AS_READY, COMPLETE_ATTRIBUTE, alterTypes, readIndexes } from '../../base/model/index.ts';
import type { FillStep, IndexEntries, PortableConnection } from '../../base/model/index.ts';
import { ownTable } from '../own_table.ts';
import { entriesOf, putOf, readOf, tokenColumn } from './hbase_entries.ts';
import { isOutdated } from './known_indexes.ts';

const FILL_ROWS = 1000;

/** One pass over the records. */
interface Pass {
  /** Precedes the key in its saved position. */
  readonly mark: Uint8Array;
  readonly writes: (row: Uint8Array) => boolean;
  /** The change of the family's attributes at its end. */
  readonly METADATA: Readonly<Record<string, string | null>>;
}

/** As `IndexHost#fillIndex`. An entry gets its record's token, so the record's next writer deletes it. */
export const fillOnHBase = (
  db: PortableConnection,
  name: string,
  entries: IndexEntries,
): Promise<FillStep | null> =>
  takeStep(db, name, entries, { mark: NO_BYTES, writes: () => true, METADATA: AS_READY });

/** As `IndexHost#completeIndex`. */
export const completeOnHBase = (
  db: PortableConnection,
  name: string,
  entries: IndexEntries,
): Promise<FillStep | null> =>
  takeStep(db, name, entries, {
    // No row begins with this, so the position of the build does not.
    mark: Buffer.concat([entries.positionRow, Buffer.of(0)]),
    writes: (row) => entries.mayLack(row),
    METADATA: { [COMPLETE_ATTRIBUTE]: 'true' },
  });

const startsWith = (bytes: Uint8Array, first: Uint8Array): boolean =>
  equalBytes(bytes.subarray(0, first.length), first);

async function takeStep(
  db: PortableConnection,
  name: string,
  entries: IndexEntries,
  { mark, writes, METADATA }: Pass,
): Promise<FillStep | null> {
  const table = ownTable(db, name);
  const { index, positionRow, prefix } = entries;
  try {
    const saved = (await table.get(positionRow, entries.read))?.cells[0]!.value ?? NO_BYTES;
    const start = startsWith(saved, mark) ? saved.subarray(mark.length) : NO_BYTES;
    const rows = await table
      .scan({ ...readOf([entries]), start, startInclusive: false, limit: FILL_ROWS })
      .toArray();
    const records = rows.filter(({ row }) => !startsWith(row, prefix));
    const puts = records.flatMap((record) =>
      entriesOf(entries, record, { isStrict: true })
        .filter(({ row }) => writes(row))
        .map((entry) => putOf(entry, record.row)),
    );
    await table.batch(puts);
    if (rows.length === FILL_ROWS) {
      const position = Buffer.concat([mark, rows.at(-1)!.row]);
      await table.put(positionRow, { [tokenColumn(entries)]: position });
      return { rows: records.length, isDone: false };
    }
    await alterTypes(db.admin, name, async (described) => {
      const isUnchanged = readIndexes(described).some(
        ({ id, state, isComplete }) =>
          id === index.id && state === index.state && isComplete === index.isComplete,
      );
      return { METADATA: {}, families: isUnchanged ? [{ name: index.family, METADATA }] : [] };
    });
    return { rows: records.length, isDone: true };
  } catch (error) {
    if (isOutdated(error)) return null;
    throw error;
  }
}
