/** How the command line opens stores. */
import { pino, type Logger as PinoLogger } from 'pino';
import { SILENT, type Logger } from '../../core/engine/index.ts';
import { openStore } from '../../embedded/index.ts';
import { isError } from '../../io/index.ts';
import type { Env, HolderRole } from '../../io/index.ts';
import type { Connection } from '../../base/model/index.ts';
import { readConfig } from './config_file.ts';
import type { StoreAccess } from '../runtime/context.ts';
import { escapeControls, escapeJsonControls, toJson } from '../runtime/output.ts';
import type { OpenStore } from '../runtime/host.ts';

/** Opens the store in `folder`, telling what goes wrong on the way to `logger`. */
export async function openFolder(
  env: Env,
  folder: string,
  access: StoreAccess,
  logger: Logger,
  variables: Readonly<Record<string, string | undefined>> = {},
  role?: HolderRole,
): Promise<Connection> {
  const { knobs, options } = await readConfig({ env, variables });
  return openStore(folder, { ...options, env, logger, ...access, ...knobs }, 'tool', undefined, {
    role,
  });
}

/** The way of `serve`: without a folder the store is in memory, with a world of its own. */
export function openForServe(env: Env): OpenStore {
  return async (dir, { knobs, ...options } = {}, onWait) =>
    openStore(
      dir,
      { ...options, ...knobs, ...(dir === undefined ? {} : { env }) },
      'server',
      onWait,
      { role: 'server' },
    );
}

/**
 * Returns the logger of a command's store, which prints warnings and errors as text. With --json or
 * CELLAR_LOG_LEVEL it prints lines of JSON instead, at that level or at `warn`.
 */
export function cliLogger(
  variables: Readonly<Record<string, string | undefined>>,
  write: (line: string) => void,
  isJson: boolean = false,
): Logger {
  const wanted = variables['CELLAR_LOG_LEVEL'] ?? '';
  if (wanted === 'silent' || wanted in pino.levels.values) return createLogger(wanted, write);
  if (isJson) return createLogger('warn', write);
  return {
    ...SILENT,
    warn: (fields, message) => write(formatLogLine('warning', message, fields)),
    error: (fields, message) => write(formatLogLine('error', message, fields)),
  };
}

/** Returns a line such as `warning: a flush failed (table t): the cause`. */
function formatLogLine(level: string, message: string, fields: object): string {
  const entries: [string, unknown][] = Object.entries(fields);
  const details = entries
    .filter(([, value]) => value !== undefined && !isError(value))
    .map(([name, value]) => `${name} ${typeof value === 'string' ? value : toJson(value)}`);
  const causes = entries.flatMap(([, value]) =>
    isError(value) && !message.includes(value.message) ? value.message : [],
  );
  const text = details.length === 0 ? message : `${message} (${details.join(', ')})`;
  return `${escapeControls([level, text, ...causes].join(': '))}\n`;
}

/** Returns a logger of JSON lines, in which no stored text can move a terminal's cursor. */
export function createLogger(level: string, write: (line: string) => unknown): PinoLogger {
  return pino({ level }, { write: (line) => void write(escapeJsonControls(line)) });
}
