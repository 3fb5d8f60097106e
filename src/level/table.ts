/** The table that holds a Level database: its attributes, and bringing an older one up to them. */
import { DiskFullException } from '../index.ts';
import type { StoreConnection, TableSpec } from '../index.ts';

export const TABLE_NAME = 'level';
const FAMILY = 'v';
/** With 0, a cell may be as large as the format of store files allows. */
const MAX_CELL_SIZE = 'hbase.server.keyvalue.maxsize';

/** Creates the table, with one region: `mutateRows` is atomic only within one. */
export function createTable({ admin }: StoreConnection, compression = true): Promise<void> {
  return admin.createTable({
    name: TABLE_NAME,
    families: [{ name: FAMILY, COMPRESSION: compression ? 'SNAPPY' : 'NONE' }],
    SPLIT_ENABLED: false,
    CONFIGURATION: { [MAX_CELL_SIZE]: '0' },
  });
}

/**
 * Lifts the limit on values, which tables of earlier releases have, and turns compression on or off
 * if `compression` is given. A limit or a codec that an operator has chosen stays.
 */
export async function updateTable(
  { admin }: StoreConnection,
  compression: boolean | undefined,
): Promise<void> {
  const { attributes, configuration, families } = await admin.describeTable(TABLE_NAME);
  const codec = families.find(({ name }) => name === FAMILY)?.attributes['COMPRESSION'] ?? 'NONE';
  const keepsCodec = compression === undefined || compression === (codec.toUpperCase() !== 'NONE');
  const keepsLimit = MAX_CELL_SIZE in attributes || MAX_CELL_SIZE in configuration;
  if (keepsCodec && keepsLimit) return;
  const change: TableSpec = {
    name: TABLE_NAME,
    families: keepsCodec ? [] : [{ name: FAMILY, COMPRESSION: compression ? 'SNAPPY' : 'NONE' }],
    ...(!keepsLimit && { CONFIGURATION: { [MAX_CELL_SIZE]: '0' } }),
  };
  try {
    await admin.alterTable(change);
  } catch (error) {
    // A database on a full disk must still open for reads. The next open tries again.
    if (!(error instanceof DiskFullException)) throw error;
  }
}
