/** Services whose messages are those of `protocol/hbase/admin/schema.ts`. */
import { decodeRequest, encodeResponse } from '../../protocol/hbase/admin/codec.ts';
import type {
  AdminMethod,
  Decoded,
  Encodable,
  RequestName,
  ResponseName,
} from '../../protocol/hbase/admin/schema.ts';
import { Fields } from '../../protocol/hbase/index.ts';
import { serviceOf } from '../meta/handlers.ts';
import type { Handlers } from '../meta/handlers.ts';
import type { RpcCall, RpcService } from '../rpc/service.ts';

type Response<M extends AdminMethod> = Encodable<ResponseName<M>>;

export type AdminHandler<M extends AdminMethod> = (
  request: Decoded<RequestName<M>>,
  call: RpcCall,
) => Response<M> | Promise<Response<M>>;

export type AdminHandlers = { readonly [M in AdminMethod]?: AdminHandler<M> };

/** Returns a service. The `plain` methods read and write their messages without the schema. */
export function schemaService(
  name: string,
  handlers: AdminHandlers,
  plain: Handlers = {},
): RpcService {
  const methods = new Map(serviceOf(name, plain).methods);
  const add = <M extends AdminMethod>(method: M): void => {
    const handler: AdminHandler<M> = handlers[method]!;
    methods.set(method, async (call) => {
      const response = await handler(decodeRequest(method, call.param), call);
      return { message: encodeResponse(method, response) };
    });
  };
  for (const method of Object.keys(handlers)) add(method as AdminMethod);
  return { name, methods };
}

/** Returns a table name, descriptor or region, which the schema leaves as bytes, for decoding. */
export const nested = (bytes: Uint8Array | undefined): Fields | null =>
  bytes === undefined ? null : new Fields(bytes);
