/**
 * Refuses requests that a browser sends for another site's page. Such a page names its site in
 * `Origin` (a cross-site request), or reaches a loopback address by a name of its own and has that
 * name in `Host` (DNS rebinding).
 */
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import type { FastifyInstance } from 'fastify';
import { isLoopback } from '../net/place.ts';
import type { Advertiser } from './advertise.ts';

/** Monitors may call these by any name. */
const OPEN_PATHS = /^\/(?:live|health|metrics)(?:\?|$)/;

/** Adds a hook that responds with 403 where `crossOriginRefusal` gives a reason. */
export function addOriginCheck(
  app: FastifyInstance,
  { isOpen }: { readonly isOpen: boolean },
  advertiser: Pick<Advertiser, 'advertised'> | undefined,
): void {
  app.addHook('onRequest', (request, reply, done) => {
    if (request.method !== 'POST' && OPEN_PATHS.test(request.url)) return done();
    const message = crossOriginRefusal(request.raw, isOpen, advertiser?.advertised?.host ?? null);
    if (message === null) return done();
    const error = isOpen ? 'AccessDeniedException' : 'FORBIDDEN';
    void reply.code(403).send({ error, message });
  });
}

/**
 * Returns why a request is refused, or null. `isOpen`: the server has no users. `advertised`: its
 * advertised host name, if any.
 */
export function crossOriginRefusal(
  request: IncomingMessage,
  isOpen: boolean,
  advertised: string | null,
): string | null {
  const { origin, host, authorization = '' } = request.headers;
  const isForeign = origin !== undefined && hostOfOrigin(origin) !== host?.toLowerCase();
  if (isForeign && (isOpen || mayUseCachedLogin(request, authorization))) {
    return `pages of ${origin.slice(0, 200)} may not use this server`;
  }
  // A rebound name has no cached login, and fails the check of the server's certificate.
  if (!isOpen || 'encrypted' in request.socket) return null;
  if (host === undefined || !isLoopback(request.socket.localAddress ?? '')) return null;
  const name = nameOf(host);
  const isOwn = isIP(name) !== 0 || name === 'localhost' || name.endsWith('.localhost');
  if (isOwn || name === advertised?.toLowerCase()) return null;
  return `this server is not known as ${name.slice(0, 200)}: call it by its address, advertise the name, or configure users`;
}

/**
 * A browser adds a cached Basic login to any page's requests, but never a token. A page cannot read
 * the response to its GET. A proxy may rewrite `Host`, so `Sec-Fetch-Site`, which no page can set,
 * also shows the same origin.
 */
function mayUseCachedLogin({ method, headers }: IncomingMessage, authorization: string): boolean {
  if (method === 'GET' || method === 'HEAD' || /^Bearer /i.test(authorization)) return false;
  return headers['sec-fetch-site'] !== 'same-origin';
}

/** Returns `host:port` as browsers write it in `Host`; '' for the origin `null`. */
function hostOfOrigin(origin: string): string {
  return URL.canParse(origin) ? new URL(origin).host : '';
}

/** Returns the name in a `Host` header, without its port and an IPv6 address's brackets. */
function nameOf(host: string): string {
  return host
    .toLowerCase()
    .replace(/:\d*$/, '')
    .replace(/^\[(.*)\]$/, '$1');
}
