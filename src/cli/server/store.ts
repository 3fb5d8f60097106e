/** How the command line opens stores. */
import { pino, type Logger } from 'pino';
import { openStore } from '../../embedded/index.ts';
import type { Env, HolderRole } from '../../io/index.ts';
import type { Connection } from '../../base/model/index.ts';
import { readConfig } from './config_file.ts';
import type { StoreAccess } from '../runtime/context.ts';
import { escapeJsonControls } from '../runtime/output.ts';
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

/** A logger that writes lines of JSON through `write`; CELLAR_LOG_LEVEL sets its level, by default `warn`. */
export function cliLogger(
  variables: Readonly<Record<string, string | undefined>>,
  write: (line: string) => void,
): Logger {
  const wanted = variables['CELLAR_LOG_LEVEL'] ?? 'warn';
  const level = wanted === 'silent' || wanted in pino.levels.values ? wanted : 'warn';
  return createLogger(level, write);
}

/** Returns a logger of JSON lines, in which no stored text can move a terminal's cursor. */
export function createLogger(level: string, write: (line: string) => unknown): Logger {
  return pino({ level }, { write: (line) => void write(escapeJsonControls(line)) });
}
