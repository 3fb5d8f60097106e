/** Checks the guards of a server from its options alone, so that a refused start changes nothing. */
import { checkGuards } from '../access/guards.ts';
import type { Guards, PlannedListener } from '../access/guards.ts';
import { HTTP_HOST } from '../http/limits.ts';
import type { ServerOptions } from './server_api.ts';

const PROTOCOLS = ['rpc', 'zookeeper', 'http', 'thrift', 'thrift2', 'rest'] as const;

/** Returns the server's guards, with the users of `http.api` unless it has its own. */
export function guardsOf({ auth, http, tls, trustNetwork }: ServerOptions): Guards {
  return { auth: auth ?? (http === false ? undefined : http?.api?.auth), tls, trustNetwork };
}

/** Throws as `checkGuards` does. */
export function checkServerGuards(options: ServerOptions): Promise<void> {
  const { host = HTTP_HOST, port } = options;
  const listeners = PROTOCOLS.flatMap((name): PlannedListener[] => {
    const own = options[name];
    if (own === undefined || own === false) return [];
    // The shared port leaves Thrift out by itself, unless it was asked for by its port.
    const isShared = name === 'thrift' && port !== undefined && own.port === undefined;
    const isThrift = name.startsWith('thrift') && !isShared;
    return [{ host: own.host === undefined ? host : own.host, port: own.port ?? 0, isThrift }];
  });
  if (port !== undefined || listeners.length === 0) listeners.unshift({ host, port: port ?? 0 });
  return checkGuards(guardsOf(options), listeners);
}
