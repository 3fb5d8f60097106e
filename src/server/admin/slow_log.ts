/**
 * Serves the slow-log calls of AdminService from the request log.
 *
 *     LogRequest, LogEntry    1 log_class_name · 2 log_message
 *     SlowLogResponseRequest  1 region_name · 2 table_name · 3 client_address · 4 user_name · 5 limit ·
 *                             6 filter_by_operator (AND 0, OR 1) · 7 log_type (SLOW_LOG 0, LARGE_LOG 1)
 *     SlowLogResponses        1 slow_log_payloads
 */
import { Fields, MessageWriter } from '../../protocol/hbase/index.ts';
import { boolMessage, noLogEntries } from '../meta/handlers.ts';
import type { Handlers } from '../meta/handlers.ts';
import type { RequestLog, SlowRequest } from '../metrics/request_log.ts';

const LIMIT_DEFAULT = 10;
const OPERATOR_OR = 1;
const SLOW_LOG = 0;
const INT32_MAX = 0x7fffffff;

export function slowLogHandlers(requests: RequestLog): Handlers {
  const respond = (request: Fields): Uint8Array =>
    new MessageWriter().allBytes(1, select(requests.slow, request).map(encodePayload)).finish();
  return {
    GetSlowLogResponses: respond,
    GetLogEntries: (request, call) => {
      const asked = request.text(1) ?? '';
      if (!asked.endsWith('SlowLogResponseRequest')) return noLogEntries(request, call);
      return new MessageWriter()
        .text(1, asked.replace(/ResponseRequest$/, 'Responses'))
        .bytes(2, respond(request.message(2) ?? new Fields(new Uint8Array(0))))
        .finish();
    },
    ClearSlowLogsResponses: () => {
      requests.clearSlow();
      return boolMessage(1, true);
    },
  };
}

/** Returns the matching requests, newest first. HBase: LogHandlerUtils#getFilteredLogs. */
function select(slow: readonly SlowRequest[], request: Fields): SlowRequest[] {
  if (request.int(7, SLOW_LOG) !== SLOW_LOG) return [];
  const filters = [
    { wanted: request.text(1), valuesOf: (one: SlowRequest) => [one.region] },
    { wanted: request.text(2), valuesOf: (one: SlowRequest) => [one.table] },
    { wanted: request.text(3), valuesOf: (one: SlowRequest) => [addressOf(one), one.client] },
    { wanted: request.text(4), valuesOf: (one: SlowRequest) => [one.user] },
  ].filter(({ wanted }) => wanted !== null && wanted !== '');
  const needed = request.int(6, OPERATOR_OR) === OPERATOR_OR ? 1 : filters.length;
  const countMatches = (one: SlowRequest): number =>
    filters.filter(({ wanted, valuesOf }) => valuesOf(one).some((text) => text === wanted)).length;
  return slow
    .filter((one) => filters.length === 0 || countMatches(one) >= needed)
    .slice(0, request.int(5, LIMIT_DEFAULT));
}

const addressOf = ({ client, clientPort }: SlowRequest): string =>
  clientPort === undefined ? client : `${client}:${clientPort}`;

/** SlowLogPayload of TooSlowLog.proto. Queue time and response size are required, but not measured. */
function encodePayload(request: SlowRequest): Uint8Array {
  const { protocol, operation, table, durationMs } = request;
  return new MessageWriter()
    .int(1, Math.round(request.finishedMs - durationMs)) // start_time
    .int(2, Math.min(Math.round(durationMs), INT32_MAX)) // processing_time
    .int(3, 0) // queue_time
    .int(4, 0) // response_size
    .text(5, addressOf(request)) // client_address
    .text(6, 'HRegionServer') // server_class
    .text(7, operation) // method_name
    .text(8, `${operation}(${protocol})`) // call_details
    .text(9, table === null ? '' : `table= ${table}`) // param
    .text(10, request.user ?? '') // user_name
    .text(11, request.region ?? '') // region_name
    .int(15, SLOW_LOG) // type
    .finish();
}
