/**
 * HBase's two Thrift services over any connection. `thrift_server.ts` and `connection.ts` handle
 * the sockets. `service.ts` runs a request by the methods in the `v1_*` and `v2_*` files.
 */
export { RequestSplitter } from './request_splitter.ts';
export { PROTOCOLS } from './wire_format.ts';
