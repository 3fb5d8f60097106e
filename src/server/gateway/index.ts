/**
 * HBase's Thrift and REST APIs, in `thrift/` and `rest/`, over a connection to a store or a
 * cluster. `gateways.ts` lists their listeners. This file exports the limits and the scanner leases
 * that they share.
 */
export { GATEWAY_LIMITS, checkGatewayLimits, resolveGatewayLimits } from './limits.ts';
export type { GatewayLimits } from './limits.ts';
export { ScannerLeases } from './scanner_leases.ts';
