/**
 * HBase's split policies, chosen by a table's SPLIT_POLICY or else by its CONFIGURATION. They decide
 * when and where a region splits. The prefix policies also truncate manual split keys, to keep groups
 * of rows together.
 *
 * A prefix policy without its setting is refused. HBase then splits anywhere, which can put the
 * rows of one prefix into different regions.
 */
import { DoNotRetryIOException } from '../errors.ts';
import { indexStateOf } from '../saved_types/indexes/definition.ts';
import { ENTRY_ROW_MARK } from '../saved_types/indexes/entries.ts';
import type { TableSchema } from './schema.ts';
import { SPLIT_POLICY_KEY } from './table_defaults.ts';

/** Above this region count, IncreasingToUpperBoundRegionSplitPolicy uses the maximum file size. */
const INCREASING_REGIONS_MAX = 100;
const PREFIX_LENGTH_NAMES: readonly string[] = [
  'KeyPrefixRegionSplitPolicy.prefix_length',
  'prefix_split_key_policy.prefix_length',
];
const DEFAULT_POLICY = 'SteppingSplitPolicy';
const DELIMITER_NAME = 'DelimitedKeyPrefixRegionSplitPolicy.delimiter';

/**
 * The rows that no split separates: those with the same first `length` bytes, or with the same bytes
 * up to the first `delimiter`. With neither, a split may fall between any two rows. On the wire.
 */
export interface SplitGroups {
  readonly length?: number;
  readonly delimiter?: Uint8Array;
  /** In a table that cannot split, and so is one group: the groups that its policy names. */
  readonly tenants?: SplitGroups;
}

const NO_GROUPS: SplitGroups = {};
const ONE_GROUP: SplitGroups = { length: 0 };

export interface SplitPolicy {
  readonly name: string;
  /** Regions are never split, not even on request. HBase: RegionSplitPolicy#canSplit. */
  readonly isDisabled: boolean;
  /** Bytes of store files beyond which one of `regionCount` regions is split. */
  sizeMax(regionCount: number): number;
  /** The key at which a split at `row` is made. */
  splitRow(row: Uint8Array): Uint8Array;
  /** Omitted by a policy that splits at any row. */
  readonly groups?: SplitGroups;
}

interface SplitSizes {
  readonly maxFileSizeBytes: number;
  readonly memstoreFlushSizeBytes: number;
}

const sameRow = (row: Uint8Array): Uint8Array => row;

const POLICY_NAMES = [
  'SteppingSplitPolicy',
  'ConstantSizeRegionSplitPolicy',
  'IncreasingToUpperBoundRegionSplitPolicy',
  'BusyRegionSplitPolicy',
  'DisabledRegionSplitPolicy',
  'KeyPrefixRegionSplitPolicy',
  'DelimitedKeyPrefixRegionSplitPolicy',
] as const;

const policyNamed = (given: string): (typeof POLICY_NAMES)[number] | undefined =>
  POLICY_NAMES.find((name) => name === given.replace(/^.*[.$]/, ''));

/** Returns whether this is one of HBase's policies, with or without its package. */
export const isSplitPolicy = (given: string): boolean => policyNamed(given) !== undefined;

/**
 * Returns the policy of a table. Throws DoNotRetryIOException if its SPLIT_POLICY is unknown or lacks
 * its setting. Stored tables may have any policy in CONFIGURATION, and must stay splittable: one that
 * is unusable is reported to `onIgnored`, and one that is disabled stops only automatic splits.
 */
export function splitPolicyOf(
  schema: TableSchema,
  sizes: SplitSizes,
  onIgnored?: (reason: string) => void,
): SplitPolicy {
  const attribute = schema.attributes['SPLIT_POLICY'];
  if (attribute !== undefined) return buildPolicy(attribute, schema, sizes);
  try {
    const policy = buildPolicy(
      settingOf(schema, SPLIT_POLICY_KEY) ?? DEFAULT_POLICY,
      schema,
      sizes,
    );
    return { ...policy, isDisabled: false };
  } catch (error) {
    if (!(error instanceof DoNotRetryIOException)) throw error;
    onIgnored?.(error.message);
    return buildPolicy(DEFAULT_POLICY, schema, sizes);
  }
}

/** Returns whether the table's SPLIT_ENABLED or MERGE_ENABLED allows this change of its regions. */
export const isAllowed = (what: 'split' | 'merge', { attributes }: TableSchema): boolean =>
  attributes[what === 'split' ? 'SPLIT_ENABLED' : 'MERGE_ENABLED']?.toLowerCase() !== 'false';

/**
 * Returns the groups of a table's policy. A table that cannot split is one group, and so is one with
 * a class that is unknown here, which may keep any rows together.
 */
export function splitGroupsOf(schema: TableSchema): SplitGroups {
  const groups = policyGroupsOf(schema);
  return isAllowed('split', schema) ? groups : { ...ONE_GROUP, tenants: groups };
}

function policyGroupsOf(schema: TableSchema): SplitGroups {
  try {
    const sizes = { maxFileSizeBytes: 0, memstoreFlushSizeBytes: 0 };
    return splitPolicyOf(schema, sizes).groups ?? NO_GROUPS;
  } catch (error) {
    if (!(error instanceof DoNotRetryIOException)) throw error;
    return isSplitPolicy(schema.attributes['SPLIT_POLICY']!) ? NO_GROUPS : ONE_GROUP;
  }
}

/** Returns how many first bytes of `key` name its group, or null if it is too short to name one. */
export function groupLengthOf({ length, delimiter }: SplitGroups, key: Uint8Array): number | null {
  if (length !== undefined) return key.length < length ? null : length;
  const at = delimiter === undefined ? -1 : indexOf(key, delimiter);
  return at < 0 ? null : at + delimiter!.length;
}

/** Returns how many first bytes of `key` name its tenant; all, if the policy names none. */
export const tenantLengthOf = (groups: SplitGroups, key: Uint8Array): number =>
  groupLengthOf(groups.tenants ?? groups, key) || key.length;

/** Each `{ prefix }` transaction searches a short key, for which Buffer's native call is slower. */
const indexOf = (row: Uint8Array, delimiter: Uint8Array): number =>
  delimiter.length === 1
    ? Uint8Array.prototype.indexOf.call(row, delimiter[0]!)
    : Buffer.from(row.buffer, row.byteOffset, row.length).indexOf(delimiter);

function buildPolicy(given: string, schema: TableSchema, sizes: SplitSizes): SplitPolicy {
  const name = policyNamed(given);
  const { maxFileSizeBytes } = sizes;
  const initial = 2 * sizes.memstoreFlushSizeBytes;
  const increasing = (count: number): number =>
    count === 0 || count > INCREASING_REGIONS_MAX
      ? maxFileSizeBytes
      : Math.min(maxFileSizeBytes, initial * count ** 3);
  const constant = (): number => maxFileSizeBytes;
  // The entries of an index share their first bytes, and must not stay in one region for that.
  const isEntry = (row: Uint8Array): boolean =>
    row[0] === ENTRY_ROW_MARK && schema.families.some((family) => indexStateOf(family) !== null);
  switch (name) {
    case 'SteppingSplitPolicy': {
      const sizeMax = (count: number): number => (count === 1 ? initial : maxFileSizeBytes);
      return { name, isDisabled: false, sizeMax, splitRow: sameRow };
    }
    case 'ConstantSizeRegionSplitPolicy':
      return { name, isDisabled: false, sizeMax: constant, splitRow: sameRow };
    case 'IncreasingToUpperBoundRegionSplitPolicy':
    case 'BusyRegionSplitPolicy':
      return { name, isDisabled: false, sizeMax: increasing, splitRow: sameRow };
    case 'DisabledRegionSplitPolicy':
      return {
        name,
        isDisabled: true,
        sizeMax: () => Infinity,
        splitRow: sameRow,
        groups: ONE_GROUP,
      };
    case 'KeyPrefixRegionSplitPolicy': {
      const length = prefixLengthOf(schema);
      const splitRow = (row: Uint8Array): Uint8Array => (isEntry(row) ? row : row.slice(0, length));
      return { name, isDisabled: false, sizeMax: increasing, splitRow, groups: { length } };
    }
    case 'DelimitedKeyPrefixRegionSplitPolicy': {
      const delimiter = delimiterOf(schema);
      const splitRow = (row: Uint8Array): Uint8Array => {
        const at = indexOf(row, delimiter);
        return at < 0 || isEntry(row) ? row : row.slice(0, at);
      };
      return { name, isDisabled: false, sizeMax: increasing, splitRow, groups: { delimiter } };
    }
    case undefined:
      throw new DoNotRetryIOException(`SPLIT_POLICY ${given} of table ${schema.name} is unknown`);
  }
}

function prefixLengthOf(schema: TableSchema): number {
  for (const name of PREFIX_LENGTH_NAMES) {
    const length = Number(settingOf(schema, name) ?? 'none');
    if (Number.isSafeInteger(length) && length > 0) return length;
  }
  // HBase falls back to splitting at any row, which separates the rows that share a prefix.
  throw new DoNotRetryIOException(
    `${PREFIX_LENGTH_NAMES[0]} of table ${schema.name} must be a positive number`,
  );
}

function delimiterOf(schema: TableSchema): Buffer {
  const delimiter = settingOf(schema, DELIMITER_NAME);
  if (delimiter === undefined || delimiter === '') {
    throw new DoNotRetryIOException(`${DELIMITER_NAME} of table ${schema.name} must be set`);
  }
  return Buffer.from(delimiter, 'utf8');
}

const settingOf = (schema: TableSchema, name: string): string | undefined =>
  schema.configuration[name] ?? schema.attributes[name];
