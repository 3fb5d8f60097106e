/** The options of a table snapshot, as HBase's shell spells them. */
import { checkOptionNames } from '../values.ts';
import { TABLE_ATTRIBUTES, attributeText, findAttribute } from './attributes.ts';

/** The options of {@link Admin.snapshot}. */
export interface TableSnapshotOptions {
  /**
   * Overrides the table's MAX_FILESIZE in clones and restores, if it is positive. Give bytes, or a
   * text such as `'20 GB'`.
   */
  readonly MAX_FILESIZE?: number | bigint | string | undefined;
}

const OPTIONS: ReadonlySet<string> = new Set(['MAX_FILESIZE']);

/** Returns the table attributes that the snapshot overrides. Throws IllegalArgumentException. */
export function snapshotAttributes(
  name: string,
  options: TableSnapshotOptions,
): Readonly<Record<string, string>> {
  checkOptionNames(options, OPTIONS, 'snapshot');
  const attribute = findAttribute(TABLE_ATTRIBUTES, 'MAX_FILESIZE')!;
  const MAX_FILESIZE = attributeText(attribute, options.MAX_FILESIZE ?? 0, `snapshot ${name}`);
  return BigInt(MAX_FILESIZE) > 0n ? { MAX_FILESIZE } : {};
}
