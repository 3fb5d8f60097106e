/** The gateways that a server or `cellar gateway` can open. Flags and the banner come from this list. */
import { BackendTable } from '../../base/calls/index.ts';
import { Mistakes } from '../../base/model/index.ts';
import type { PortableTable } from '../../base/model/index.ts';
import { overriding } from '../../io/index.ts';
import type { ProtocolServer } from '../net/protocol_server.ts';
import type { GatewayContext } from './context.ts';
import { RestServer } from './rest/rest_server.ts';
import { ThriftServer } from './thrift/thrift_server.ts';

export type GatewayName = 'thrift' | 'thrift2' | 'rest';

interface GatewayKind {
  /** Its member in the server's options and addresses; its flag is `--<name>-port`. */
  readonly name: GatewayName;
  /** The protocol's name in the help and the banner. */
  readonly title: string;
  readonly defaultPort: number;
  /** Whether its address is a URL rather than `host:port`. */
  readonly isHttp: boolean;
  /** Returns the handler of its connections. Must not load a library before the first of them. */
  open(context: GatewayContext): ProtocolServer;
}

/** HBase's clients keep HBase's rules, so none of their requests is a mistake of the connection. */
function forClients(context: GatewayContext): GatewayContext {
  const table = (name: string): PortableTable =>
    BackendTable.own(context.connection.table(name), Mistakes.IGNORED);
  return { ...context, connection: overriding(context.connection, { table }) };
}

export const GATEWAYS: readonly GatewayKind[] = [
  {
    name: 'thrift',
    title: 'Thrift 1',
    defaultPort: 9090,
    isHttp: false,
    open: (context) => new ThriftServer('thrift', forClients(context)),
  },
  {
    name: 'thrift2',
    title: 'Thrift 2',
    defaultPort: 9091,
    isHttp: false,
    open: (context) => new ThriftServer('thrift2', forClients(context)),
  },
  {
    name: 'rest',
    title: 'REST',
    defaultPort: 8080,
    isHttp: true,
    open: (context) => new RestServer(forClients(context)),
  },
];
