/**
 * The rules for who may use a listener. A server with users or tokens serves no data without a
 * password, a token or a client certificate. Beyond the loopback, a server needs one of these guards,
 * and a gateway that logs in to its cluster needs one anywhere.
 * `trustNetwork` lifts these rules, because HBase's clients cannot send a password.
 */
import { lookup } from 'node:dns/promises';
import { IllegalArgumentException, booleanOf, requireText } from '../../base/model/index.ts';
import { admitHBaseClients } from '../../protocol/cellar/index.ts';
import { bindException } from '../errors.ts';
import { Authenticator } from './auth.ts';
import type { ApiAuth } from './auth.ts';
import { isLoopback } from '../net/place.ts';
import type { HostPort } from '../net/place.ts';
import type { TlsOptions } from '../net/tls.ts';

/** The choices of an operator that decide who is admitted. */
export interface Guards {
  readonly auth?: ApiAuth | undefined;
  readonly tls?: TlsOptions | undefined;
  readonly trustNetwork?: boolean | undefined;
  /** The listeners serve a cluster's data under this process's own login. */
  readonly lendsLogin?: boolean;
}

/** An address that is about to be opened. */
export interface PlannedListener extends HostPort {
  readonly isThrift?: boolean;
}

const hasUsers = ({ auth }: Guards): boolean => !new Authenticator(auth).isOpen;

const admitsWithoutPassword = ({ tls, trustNetwork }: Guards): boolean =>
  booleanOf('trustNetwork', trustNetwork, false) || tls?.clientCa !== undefined;

/** Returns whether users and tokens are the only guard, so that every client must present one. */
export const needsPassword = (guards: Guards): boolean =>
  !admitsWithoutPassword(guards) && hasUsers(guards);

/**
 * Throws IllegalArgumentException for an empty host, or a listener that the guards would leave
 * open. Throws BindException for an unknown host.
 */
export async function checkGuards(
  guards: Guards,
  listeners: readonly PlannedListener[],
  prefix: string = '',
): Promise<void> {
  const remedy = admitHBaseClients(prefix);
  for (const listener of listeners) {
    const { host, isThrift = false } = listener;
    requireText('The host', host);
    if (host.trim() === '') {
      throw new IllegalArgumentException(
        'the host is empty: give an address, or omit it to listen on 127.0.0.1',
      );
    }
    if (isThrift && needsPassword(guards)) {
      throw new IllegalArgumentException(
        `cannot serve Thrift beside users or tokens, because it has no passwords: open only the other ports, ${remedy}`,
      );
    }
    if (admitsWithoutPassword(guards) || hasUsers(guards)) continue;
    if (guards.lendsLogin === true) {
      throw new IllegalArgumentException(
        `cannot serve without a guard, because everyone who can connect would use the gateway's login to its cluster: configure users or tokens (--config) and open only --rest-port, ${remedy}`,
      );
    }
    if (await isLocal(listener)) continue;
    throw new IllegalArgumentException(
      `cannot listen on ${host} without a guard, because other machines would have full access: configure users or tokens (--config), ${remedy}`,
    );
  }
}

async function isLocal(listener: HostPort): Promise<boolean> {
  const found = await lookup(listener.host, { all: true }).catch((error: unknown) => {
    throw bindException(error, listener);
  });
  return found.every(({ address }) => isLoopback(address));
}

/** Returns the error of a server that needs passwords, and is to follow the cluster at `url`. */
export const shutOutCluster = (url: string): IllegalArgumentException =>
  new IllegalArgumentException(
    `a server with users or tokens cannot follow ${url}, which sends no password and would keep its logs for ever: end a following with cellar pull --unfollow, or let the server ${admitHBaseClients()}`,
  );
