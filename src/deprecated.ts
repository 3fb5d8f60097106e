/** Internal helpers that 0.1.0 exported. They keep working, but are not meant for programs. */
export {
  /** @deprecated Internal. */
  ALL_TIME,
  /** @deprecated Internal. */
  BLOCK_SIZE_MAX,
  /** @deprecated Internal. */
  FAMILY_ATTRIBUTES,
  /** @deprecated Internal. */
  MAX_RESULT_SIZE_DEFAULT,
  /** @deprecated Internal. */
  NAME_LENGTH_MAX,
  /** @deprecated Internal. */
  PACKED_CELL_HEADER,
  /** @deprecated Internal. */
  PREFIX_LENGTH,
  /** @deprecated Internal. */
  READ_DEFAULT,
  /** @deprecated Internal. */
  SPLIT_KEYS,
  /** @deprecated Internal. */
  SPLIT_KEY_LENGTH_MAX,
  /** @deprecated Internal. */
  STORE_LIMIT_NONE,
  /** @deprecated Internal. */
  TABLE_ATTRIBUTES,
  /** @deprecated Internal. */
  alterSchema,
  /** @deprecated Internal. */
  attributeText,
  /** @deprecated Internal. */
  canonicalTableName,
  /** @deprecated Internal. */
  checkFamilyName,
  /** @deprecated Internal. */
  checkNamespaceName,
  /** @deprecated Internal. */
  checkOptionNames,
  /** @deprecated Internal. */
  checkSnapshotName,
  /** @deprecated Internal. */
  checkSplitKeyLength,
  /** @deprecated Internal. */
  checkTable,
  /** @deprecated Internal. */
  checkText,
  /** @deprecated Internal. */
  checkTexts,
  /** @deprecated Internal. */
  closest,
  /** @deprecated Internal. */
  describeFamily,
  /** @deprecated Internal. */
  describeLines,
  /** @deprecated Internal. */
  describeTableAttributes,
  /** @deprecated Internal. */
  familySettings,
  /** @deprecated Internal. */
  findAttribute,
  /** @deprecated Internal. */
  isCompareOperator,
  /** @deprecated Internal. */
  isHiddenTable,
  /** @deprecated Internal. */
  normalizeRead,
  /** @deprecated Internal. */
  normalizeScan,
  /** @deprecated Internal. */
  otherTableKey,
  /** @deprecated Internal. */
  parseFamily,
  /** @deprecated Internal. */
  parseReadColumn,
  /** @deprecated Internal. */
  parseTable,
  /** @deprecated Internal. */
  parseTableName,
  /** @deprecated Internal. */
  plainText,
  /** @deprecated Internal. */
  requireArray,
  /** @deprecated Internal. */
  requireObject,
  /** @deprecated Internal. */
  requireText,
  /** @deprecated Internal. */
  scanSpecOf,
  /** @deprecated Internal. */
  shown,
  /** @deprecated Internal. */
  shownAttribute,
  /** @deprecated Internal. */
  splitColumn,
  /** @deprecated Internal. */
  splitKeysOf,
  /** @deprecated Internal. */
  tableSettings,
  /** @deprecated Internal. */
  toArgumentBytes,
  /** @deprecated Internal. */
  toAsOf,
  /** @deprecated Internal. */
  toRow,
  /** @deprecated Internal. */
  toTimeRange,
  /** @deprecated Internal. */
  toTimestamp,
  /** @deprecated Internal. */
  toValueBytes,
  /** @deprecated Internal. */
  withFamily,
  /** @deprecated Internal. */
  withModifiedFamily,
  /** @deprecated Internal. */
  withoutFamily,
} from './base/model/index.ts';
export type {
  /** @deprecated Internal. */
  Attribute,
  /** @deprecated Internal. */
  AttributeKind,
  /** @deprecated Internal. */
  FamilyReadSpec,
  /** @deprecated Internal. */
  FamilySettings,
  /** @deprecated Internal. */
  ReadSpec,
  /** @deprecated Internal. */
  ScanSpec,
  /** @deprecated Internal. */
  TableName,
  /** @deprecated Internal. */
  TableSettings,
  /** @deprecated Internal. */
  TimeRangeSpec,
} from './base/model/index.ts';
