import type { GatewayLimits } from '../../../../../src/server/gateway/index.ts';
import { startServer } from '../../../../../src/server/index.ts';
import type { ServerOptions } from '../../../../../src/server/index.ts';
import { ThriftClient } from './client.ts';
import type { Format } from './client.ts';

/** Returns a server with the table `t` (family `f`, five versions), and clients of both services. */
export async function served(
  limits: Partial<GatewayLimits> = {},
  options: ServerOptions = {},
  format?: Format,
) {
  const gateway = { port: 0, limits };
  const server = await startServer({ thrift: gateway, thrift2: gateway, ...options });
  await server.connection.admin.createTable({ name: 't', families: [{ name: 'f', VERSIONS: 5 }] });
  const one = new ThriftClient(server.addresses.thrift!, format);
  const two = new ThriftClient(server.addresses.thrift2!, format);
  const table = server.connection.table('t');
  return { server, table, one, two, [Symbol.asyncDispose]: () => server.close() };
}

/** A Mutation of Thrift 1. */
export const put = (column: string, value: string | Uint8Array) => ({ 2: column, 3: value });
