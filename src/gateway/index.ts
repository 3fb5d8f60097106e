export { GATEWAY_LIMITS, checkGatewayLimits, resolveGatewayLimits } from './limits.ts';
export type { GatewayLimits } from './limits.ts';
export {
  ScannerLeases,
  TooManyScannersException,
  UnknownScannerException,
} from './scanner_leases.ts';
