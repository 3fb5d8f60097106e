/** HBase's two Thrift services over any connection. The sockets are in `server/gateway`. */
export type { CallContext, LocalServer } from './method.ts';
export type { OpenScan } from './open_scan.ts';
export { Pace } from './pace.ts';
export { PROTOCOLS } from './wire_format.ts';
export type { Protocol } from './protocols.ts';
export { RequestSplitter } from './request_splitter.ts';
export { Session } from './service.ts';
export type { Response, ServiceName, SessionOptions } from './service.ts';
