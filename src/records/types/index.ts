/** The public types of typed tables, with the builders of their fields and keys. */
export * from './fields.ts';
export * from './index_types.ts';
export * from './ordered_key.ts';
export * from './query_types.ts';
export * from './totals_types.ts';
export * from './typed_api.ts';
export * from './typed_reader.ts';
export * from './typed_requests.ts';
export * from './typed_transaction.ts';
