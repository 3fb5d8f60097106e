/**
 * The types that all layers share: the public interfaces, requests, results, descriptors and
 * errors. The codecs and keys of typed tables are here too.
 */
export * from './errors.ts';
export * from './cell_filter.ts';
export * from './filter_spec.ts';
export * from './requests.ts';
export * from './descriptors/schema.ts';
export * from './result.ts';
export * from './explain.ts';
export * from './api.ts';
export * from './transactions.ts';
export * from './names.ts';
export * from './values.ts';
export * from './times.ts';
export * from './descriptors/attributes.ts';
export * from './descriptors/sanity.ts';
export * from './descriptors/table_defaults.ts';
export * from './descriptors/coprocessors.ts';
export * from './descriptors/schema_parse.ts';
export * from './descriptors/family_settings.ts';
export * from './descriptors/splits.ts';
export * from './descriptors/snapshot_options.ts';
export * from './descriptors/describe.ts';
export * from './read_spec.ts';
export * from './records/codecs.ts';
export * from './records/fields.ts';
export * from './records/index_types.ts';
export * from './records/ordered_key.ts';
export * from './records/query_types.ts';
export * from './records/typed_api.ts';
export * from './maintenance.ts';
export * from './progress.ts';
export * from './vacuum.ts';
export * from './backup_status.ts';
export * from './while_disabled.ts';
export * from './column_types/attribute.ts';
export * from './column_types/comparisons.ts';
export type { BoundSides, KeyPart } from './column_types/key_parts.ts';
export * from './column_types/key_text.ts';
export * from './column_types/save.ts';
export * from './column_types/typed_text.ts';
export * from './column_types/values.ts';
export { isOnHBase } from './conveniences.ts';
export * from './indexes/definition.ts';
export * from './indexes/entries.ts';
export * from './indexes/index_host.ts';
export * from './row_shape.ts';
