/**
 * Reads settings from the config file, the environment and flags. The file has `name = value` lines
 * with `#` comments, as Doris's `fe.conf` does, or is a JSON object. Only the JSON form can have the
 * member `http` (server/http_config.ts), which holds the users.
 */
import {
  KNOBS,
  OPEN_OPTIONS,
  findOption,
  knobSet,
  knobsOfEnvironment,
  parseOptions,
} from '../../embedded/index.ts';
import type { KnobSet } from '../../embedded/index.ts';
import type { OpenOptions } from '../../core/engine/index.ts';
import type { Env } from '../../io/index.ts';
import { closest, IllegalArgumentException } from '../../base/model/index.ts';
import type { ApiOptions, RpcLimits } from '../../server/index.ts';
import { decodeText, findJsonError } from '../../base/text/index.ts';
import { GATEWAY_SETTINGS, parseGatewayConfig } from './gateway_options.ts';
import type { GatewayConfig } from './gateway_options.ts';
import { parseHttpConfig } from './http_config.ts';
import { RPC_SETTINGS, parseRpcLimits } from './rpc_options.ts';

/** The settings that belong to a server's listeners, not to its store. */
export const LISTENER_SETTINGS: readonly string[] = [...GATEWAY_SETTINGS, ...RPC_SETTINGS];

export interface Config {
  readonly knobs: KnobSet;
  /** Some knob is given. */
  readonly hasKnobs: boolean;
  readonly options: OpenOptions;
  readonly api: ApiOptions;
  readonly gateways: GatewayConfig;
  readonly rpcLimits: Partial<RpcLimits>;
}

interface ConfigSources {
  readonly env: Env;
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Default: CELLAR_CONFIG. */
  readonly file?: string;
  /** `NAME=VALUE`. */
  readonly flags?: readonly string[];
}

/** Returns the settings; flags override the environment, which overrides the file. Throws IllegalArgumentException. */
export async function readConfig(sources: ConfigSources): Promise<Config> {
  const path = sources.file ?? sources.variables['CELLAR_CONFIG'];
  if (path === '') {
    const [name, remedy] =
      sources.file === '' ? ['--config', 'omit the flag'] : ['CELLAR_CONFIG', 'unset the variable'];
    throw new IllegalArgumentException(
      `${name} is empty, so no users or settings would be read: name the file, or ${remedy}`,
    );
  }
  const file = path === undefined ? {} : await readFile(sources.env, path);
  const { http, ...named } = file;
  // Kubernetes sets CELLAR_REST_PORT=tcp://… for a service named cellar-rest.
  const variables = Object.fromEntries(
    Object.entries(sources.variables).filter(([, value = '']) => !/^(?:$|tcp:\/\/)/.test(value)),
  );
  refuseMisspelt(variables);
  const values: (readonly [string, unknown])[] = [
    ...Object.entries(named),
    ...Object.entries(knobsOfEnvironment(variables)),
    ...[...OPEN_OPTIONS.map(({ name }) => name), ...LISTENER_SETTINGS]
      .map((name) => [name, variables[`CELLAR_${name.toUpperCase()}`] ?? ''] as const)
      .filter(([, value]) => value !== ''),
    ...(sources.flags ?? []).map(flagOf),
  ];
  const knobs = values.filter(
    ([name]) => findOption(name) === undefined && !LISTENER_SETTINGS.includes(name),
  );
  for (const [name] of knobs) requireKnob(name, name in named ? ` in ${path}` : '');
  return {
    knobs: knobSet([Object.fromEntries(knobs)]),
    hasKnobs: knobs.length > 0,
    options: parseOptions(values),
    gateways: parseGatewayConfig(values),
    rpcLimits: parseRpcLimits(values),
    api: parseHttpConfig(http, path ?? ''),
  };
}

const settingNames = (): string[] =>
  [...KNOBS, ...OPEN_OPTIONS].map(({ name }) => name).concat(LISTENER_SETTINGS);

const UNIT = /_(?:ms|seconds?|minutes|hours|days|bytes|size|[kmg]b|max)$/;

/** Returns the setting that is at most two edits away, or differs only in its unit; or null. */
function nearestSetting(name: string): string | null {
  const forms = [name, name.replace(UNIT, '')];
  const names = settingNames();
  return closest(name, names) ?? names.find((one) => forms.includes(one.replace(UNIT, ''))) ?? null;
}

/**
 * Throws for a variable that nearly names a setting which is not set. Other variables may belong to
 * other programs, as do addresses such as CELLAR_TEST_PORT.
 */
function refuseMisspelt(variables: ConfigSources['variables']): void {
  for (const name of Object.keys(variables)) {
    if (!name.startsWith('CELLAR_') || /_(?:HOST|PORT)$/.test(name)) continue;
    const meant = nearestSetting(name.slice('CELLAR_'.length).toLowerCase())?.toUpperCase();
    if (meant === undefined || `CELLAR_${meant}` in variables) continue;
    throw new IllegalArgumentException(
      `unknown setting ${name} in the environment; did you mean CELLAR_${meant}?`,
    );
  }
}

function requireKnob(name: string, where: string): void {
  if (KNOBS.some((knob) => knob.name === name)) return;
  const hint = nearestSetting(name);
  const remedy = hint === null ? "'cellar config list' names them all" : `did you mean ${hint}?`;
  throw new IllegalArgumentException(`unknown setting ${name}${where}; ${remedy}`);
}

async function readFile(env: Env, path: string): Promise<Record<string, unknown>> {
  const text = await decodeText(await env.fs.readFile(path), { name: path });
  return /^\s*{/.test(text) ? parseJson(text, path) : parseLines(text, path);
}

function parseLines(text: string, path: string): Record<string, unknown> {
  const entries = text.split(/\r\n?|\n/).flatMap((raw, index) => {
    const line = raw.replace(/(?:^|\s)#.*/, '').trim();
    if (line === '') return [];
    const [, name, value] = /^(\w+)\s*=\s*(.*)$/.exec(line) ?? [];
    if (name === undefined || value === undefined) {
      throw new IllegalArgumentException(
        `${path}:${index + 1}: expected name = value (without [sections]), or a JSON object`,
      );
    }
    return [[name, value.replace(/^(["'])(.*)\1$/, '$2')] as const];
  });
  return Object.fromEntries(entries);
}

/** The parser's message is not shown, because it quotes the text, which may be a password. */
function parseJson(text: string, path: string): Record<string, unknown> {
  try {
    return JSON.parse(text) as Record<string, unknown>;
  } catch {
    const lines = text.slice(0, findJsonError(text)).split('\n');
    throw new IllegalArgumentException(
      `${path} is not JSON: syntax error at line ${lines.length}, column ${lines.at(-1)!.length + 1}`,
    );
  }
}

function flagOf(text: string): [string, string] {
  const at = text.indexOf('=');
  if (at < 1) throw new IllegalArgumentException(`'${text}' is not NAME=VALUE`);
  return [text.slice(0, at), text.slice(at + 1)];
}
