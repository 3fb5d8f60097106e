/**
 * Serves the web console, which scripts/build_console.mjs builds from console/ into dist/console.
 * Its files hold no data, so they need no user: the page signs in to the API itself.
 *
 * The console's browser code is in `console/`, outside `src/`. It shares the API's shapes with the
 * server, and a few files that therefore use no Node API: column types, times, `\xNN` text and CSV
 * lines. Its files are read when they are requested, so it adds nothing to the start. A page of
 * rows is a fresh scan after a key, so the server keeps no cursor. The console sends credentials
 * itself, because a browser would add stored ones to other pages' requests. It derives rates from
 * successive polls of `/api/status`, which `server/metrics/request_log.ts` feeds.
 */
import { fileURLToPath } from 'node:url';
import type { FastifyInstance } from 'fastify';
import { FileNotFoundException, realEnv } from '../../io/index.ts';
import { ROUTES, addRoute } from './routes.ts';

const HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " +
    "require-trusted-types-for 'script'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'same-origin',
  'cache-control': 'no-cache',
};

export function addConsoleRoutes(app: FastifyInstance): void {
  const add = (route: string, name: string, type: string): void => {
    addRoute(app, route, async (_request, reply) => {
      const content = await readConsoleFile(name);
      if (content !== null) return reply.headers(HEADERS).type(type).send(content);
      const message = `cannot serve the console: dist/console/${name} is missing; run "npm run build"`;
      return reply.code(503).send({ error: 'ConsoleNotBuilt', message });
    });
  };
  add('GET /', 'index.html', 'text/html; charset=utf-8');
  for (const [route, { returns }] of Object.entries(ROUTES)) {
    const [, name] = route.split(' /console/');
    if (name !== undefined) add(route, name, returns);
  }
}

/** Returns null if the file is missing. Reads the real disk, even if the store's is simulated. */
async function readConsoleFile(name: string): Promise<Uint8Array | null> {
  // This module is equally deep in src and in dist.
  const url = new URL(`../../../dist/console/${name}`, import.meta.url);
  try {
    return await realEnv({ workersMax: 0 }).fs.readFile(fileURLToPath(url).replaceAll('\\', '/'));
  } catch (error) {
    if (error instanceof FileNotFoundException) return null;
    throw error;
  }
}
