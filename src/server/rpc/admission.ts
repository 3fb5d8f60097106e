/**
 * Checks the credentials of RPC connections, for a server that has users or tokens but neither
 * client certificates nor a trusted network.
 */
import type { Logger } from '../../core/engine/index.ts';
import {
  EXTENSION_SERVICE,
  admitHBaseClients,
  credentialsRefusal,
} from '../../protocol/cellar/index.ts';
import { Authenticator } from '../access/auth.ts';
import type { ApiAuth } from '../access/auth.ts';
import { AccessDeniedException } from '../errors.ts';
import type { Admit } from './context.ts';
import type { RpcService } from './service.ts';

/** The registry only says where the server is, and CellarService checks each of its calls. */
const SELF_GUARDED: ReadonlySet<string> = new Set(['ClientMetaService', EXTENSION_SERVICE]);

const NO_LOGIN = `this server needs a password or token, and HBase's clients, push and pull cannot send one. To admit them, let the server ${admitHBaseClients()}`;

/** Returns the check of RPC connections under which every call fails without credentials. */
export function admitByPassword(auth: ApiAuth, logger: Logger): Admit {
  const authenticator = new Authenticator(auth);
  return async (service, authorization): Promise<RpcService> => {
    const { name, methods } = service;
    if (SELF_GUARDED.has(name) || (await authenticator.authenticate(authorization))) return service;
    const reason =
      authorization === undefined
        ? NO_LOGIN
        : `${credentialsRefusal(authorization)}: change the option credentials of connect`;
    logger.warn({ service: name }, `refused a client: ${reason}`);
    // HBase's clients do not retry this exception, as they would a closed connection.
    const refuse = (): never => {
      throw new AccessDeniedException(reason);
    };
    return { name, methods: new Map(Array.from(methods.keys(), (method) => [method, refuse])) };
  };
}
