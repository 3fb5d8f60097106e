/**
 * Refuses a misspelt option of `startServer`, which could leave a guard off. Other unknown keys only
 * warn, because programs pass objects that also hold their own settings.
 */
import {
  IllegalArgumentException,
  checkIgnoredOptions,
  closest,
  mistakesOf,
} from '../../base/model/index.ts';
import type { ServerOptions } from './server_api.ts';

const NAMES = Object.keys({
  connection: true,
  env: true,
  host: true,
  port: true,
  rpc: true,
  zookeeper: true,
  znodeParent: true,
  http: true,
  thrift: true,
  thrift2: true,
  rest: true,
  auth: true,
  tls: true,
  allowedPaths: true,
  slowRequestMs: true,
  requestMemoryBytes: true,
  advertise: true,
  logger: true,
} satisfies Record<keyof ServerOptions, true>);

/** Two edits turn a short name into another word: `path` into `auth`, `ttl` into `tls`. */
const LONG_NAMES = ['allowedPaths', 'slowRequestMs', 'requestMemoryBytes'];
const SYNONYMS: ReadonlyMap<string, string> = new Map([
  ['ssl', 'tls'],
  ['allowPath', 'allowedPaths'],
]);

const lettersOf = (name: string): string => name.toLowerCase().split('').sort().join('');

/** Throws IllegalArgumentException for a key that is a near miss of an option. */
export function checkOptionNames(options: ServerOptions): void {
  for (const [key, value] of Object.entries(options)) {
    if (value === undefined || NAMES.includes(key)) continue;
    const meant =
      SYNONYMS.get(key) ??
      NAMES.find((name) => lettersOf(name) === lettersOf(key)) ??
      closest(key, LONG_NAMES);
    // `HOST` and `PORT` come from a program's environment, beside the real options.
    if (meant === null || meant in options || key === 'HOST' || key === 'PORT') continue;
    throw new IllegalArgumentException(
      `Unknown option '${key}' of startServer (did you mean '${meant}'?)`,
    );
  }
  // The variables of an environment are no options.
  const takes = [...NAMES, ...Object.keys(options).filter((key) => key === key.toUpperCase())];
  const mistakes = mistakesOf(options.connection ?? {});
  checkIgnoredOptions({ mistakes, operation: 'startServer' }, options, takes);
}
