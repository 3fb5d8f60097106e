/** HBase's Thrift and REST APIs, implemented over a connection. Their listeners are in `server`. */
export { GATEWAY_LIMITS, checkGatewayLimits, resolveGatewayLimits } from './limits.ts';
export type { GatewayLimits } from './limits.ts';
export {
  ScannerLeases,
  TooManyScannersException,
  UnknownScannerException,
} from './scanner_leases.ts';
