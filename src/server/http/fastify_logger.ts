/** Lets Fastify, which needs pino's interface, write to a logger of four methods. */
import type { FastifyBaseLogger } from 'fastify';
import type { Logger } from '../../core/engine/index.ts';
import { isError } from '../../io/index.ts';

const PINO_METHODS = ['child', 'fatal', 'trace'];
const ignore = (): void => undefined;

/** Returns the logger itself if it has pino's methods, and otherwise an adapter. */
export function toFastifyLogger(logger: Logger): FastifyBaseLogger {
  if (PINO_METHODS.every((name) => typeof Reflect.get(logger, name) === 'function'))
    return logger as FastifyBaseLogger;
  const writeAt =
    (level: keyof Logger) =>
    (first: unknown, message?: string): void => {
      if (typeof first === 'string') return logger[level]({}, first);
      // Fastify's other fields are whole requests and replies, with their credentials.
      const err = isError(first) ? first : (first as { err?: unknown } | null)?.err;
      logger[level](err === undefined ? {} : { err }, message ?? (isError(err) ? err.message : ''));
    };
  const adapter: FastifyBaseLogger = {
    level: 'debug',
    silent: ignore,
    trace: ignore,
    debug: writeAt('debug'),
    info: writeAt('info'),
    warn: writeAt('warn'),
    error: writeAt('error'),
    fatal: writeAt('error'),
    child: () => adapter,
  };
  return adapter;
}
