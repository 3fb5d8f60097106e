/** The messages that say why a client is refused and how to admit it, for server and clients. */

/** Returns why a request with this Authorization header was not authenticated. */
export function credentialsRefusal(authorization: string | undefined): string {
  if (authorization === undefined) return 'a user and password, or a token, are missing';
  return /^bearer /i.test(authorization) ? 'the token is wrong' : 'the user or password is wrong';
}

/** Returns the two ways to admit HBase's clients. `prefix` is that of the command's TLS flags. */
export const admitHBaseClients = (prefix: string = ''): string =>
  `require client certificates (--${prefix}tls-client-ca), or add --trust-network (in startServer: trustNetwork) to admit everyone who can connect`;
