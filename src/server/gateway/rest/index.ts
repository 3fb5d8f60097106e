/**
 * HBase's REST API over any connection. `rest_server.ts` is the HTTP listener. `gateway.ts` runs a
 * request without a socket.
 */
export { RestGateway } from './gateway.ts';
