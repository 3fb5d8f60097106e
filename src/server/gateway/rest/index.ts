/** HBase's REST API over a portable connection. The HTTP listener is in `server/gateway`. */
export { RestError, errorResponse } from './exchange.ts';
export type { RestRequest, RestResponse } from './exchange.ts';
export { RestGateway } from './gateway.ts';
export type { RestOutcome } from './gateway.ts';
