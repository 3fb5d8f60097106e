/** The client's half of the native protocol: request writers and response readers. */
export * from './call_frames.ts';
export * from './filter_writer.ts';
export * from './request_writer.ts';
export * from './response_reader.ts';
