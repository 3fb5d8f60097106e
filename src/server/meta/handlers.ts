/** Builds services whose requests and responses have no cell blocks. */
import { EMPTY_MESSAGE, Fields, MessageWriter } from '../../protocol/hbase/index.ts';
import type { RpcCall, RpcMethod, RpcService } from '../rpc/service.ts';

/** Returns the response to a request: `EMPTY_MESSAGE` if it has no fields. */
export type Handler = (request: Fields, call: RpcCall) => Uint8Array | Promise<Uint8Array>;

export type Handlers = Readonly<Record<string, Handler>>;

/** Returns a service with these handlers as its methods. */
export function serviceOf(name: string, handlers: Handlers): RpcService {
  const methods = new Map<string, RpcMethod>();
  for (const [method, handler] of Object.entries(handlers)) {
    methods.set(method, async (call) => ({ message: await handler(new Fields(call.param), call) }));
  }
  return { name, methods };
}

/** Returns a message whose only field is a bool. */
export function boolMessage(number: number, value: boolean): Uint8Array {
  return new MessageWriter().bool(number, value).finish();
}

/** Ignores the request, and responds with an empty message. */
export const nothing: Handler = () => EMPTY_MESSAGE;

/**
 * Responds to GetLogEntries with an empty log. LogRequest and LogEntry both have 1 log_class_name
 * and 2 log_message. The response's class name is derived from the request's.
 */
export const noLogEntries: Handler = (request) => {
  const asked = request.text(1) ?? '';
  const answer = asked.endsWith('SlowLogResponseRequest')
    ? asked.replace(/ResponseRequest$/, 'Responses')
    : asked.replace(/Request$/, 'Response');
  return new MessageWriter().text(1, answer).bytes(2, EMPTY_MESSAGE).finish();
};
