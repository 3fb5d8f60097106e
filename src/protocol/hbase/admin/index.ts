export { EMPTY_MESSAGE, Fields, MessageWriter } from './fields.ts';
export * from './messages.ts';
export { EXTENSION_FIELD } from './server_schema.ts';
