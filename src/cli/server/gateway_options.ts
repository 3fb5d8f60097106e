/** The settings that `cellar serve` and `cellar gateway` share: gateways and request memory. */
import type { Command } from 'commander';
import { REQUEST_MEMORY_BYTES } from '../../server/memory/index.ts';
import type { RequestMemory } from '../../server/memory/index.ts';
import { parseAmount } from '../../embedded/index.ts';
import type { OptionDescription } from '../../embedded/index.ts';
import { GATEWAY_LIMITS, checkGatewayLimits } from '../../server/gateway/index.ts';
import type { GatewayLimits } from '../../server/gateway/index.ts';
import { IllegalArgumentException, shown } from '../../base/model/index.ts';
import { GATEWAYS, createRequestMemory } from '../../server/index.ts';
import type { GatewayName, GatewayOptions, ServerOptions } from '../../server/index.ts';

type Port = number | 'off';

export type GatewayFlags = { readonly [name in GatewayName as `${name}Port`]?: Port } & {
  readonly requestMemoryBytes?: number;
};

export interface GatewayConfig {
  readonly ports: GatewayFlags;
  readonly limits: Partial<GatewayLimits>;
  readonly requestMemoryBytes?: number;
}

const MEMORY_SETTING = {
  name: 'request_memory_bytes',
  default: REQUEST_MEMORY_BYTES,
  what: 'memory for the requests of all protocols together',
};

/** `thriftPort` by `thrift_port`. */
const PORT_SETTINGS = new Map(GATEWAYS.map(({ name }) => [`${name}_port`, `${name}Port`]));
const LIMIT_SETTINGS = limitsBySetting('gateway', GATEWAY_LIMITS);

/** Returns the limits' names by their settings: `idleTimeoutMs` by `gateway_idle_timeout_ms`. */
export function limitsBySetting<T extends object>(prefix: string, limits: T): Map<string, keyof T> {
  return new Map(
    Object.keys(limits).map((limit) => [
      `${prefix}_${limit.replaceAll(/[A-Z]/g, '_$&').toLowerCase()}`,
      limit as keyof T,
    ]),
  );
}

/** The names of the gateways' settings in the config file and in `--set`. */
export const GATEWAY_SETTINGS: readonly string[] = [
  ...PORT_SETTINGS.keys(),
  ...LIMIT_SETTINGS.keys(),
  MEMORY_SETTING.name,
];

const LIMIT_MEANINGS: Readonly<Record<keyof GatewayLimits, string>> = {
  connectionsMax: 'open connections of a gateway',
  requestBytesMax: 'size of a request to a gateway',
  pendingBytesMax: 'incomplete or running requests of a gateway',
  responseBytesMax: "cells in a gateway's response",
  scannersMax: 'open scanners of a gateway',
  scannerLeaseMs: "life of a gateway's scanner without a call",
  idleTimeoutMs: 'a gateway closes a connection that is idle this long; 0: never',
  stalledTimeoutMs: "a gateway's client may stall this long within a request or response",
  closeTimeoutMs: 'wait for running requests when a gateway closes',
};

/** Returns the unit that a setting's name implies. */
export const unitOf = (name: string): 'ms' | 'bytes' | '' =>
  name.endsWith('_ms') ? 'ms' : name.includes('_bytes') ? 'bytes' : '';

export type GatewaySetting = Omit<OptionDescription, 'option' | 'kept'>;

/** Returns the gateways' settings as `config list` shows them. */
export function describeGatewaySettings(): GatewaySetting[] {
  const ports = GATEWAYS.map(({ name, title }) => ({
    name: `${name}_port`,
    default: null,
    what: `port of ${title}; 0 takes any free port; or off`,
  }));
  const limits = [...LIMIT_SETTINGS].map(([name, limit]) => ({
    name,
    default: GATEWAY_LIMITS[limit],
    what: LIMIT_MEANINGS[limit],
  }));
  return [...ports, ...limits, MEMORY_SETTING].map((setting) => ({
    ...setting,
    type: 'int',
    unit: unitOf(setting.name),
    changeable: false,
  }));
}

/** Returns the gateways' settings among `values`; the last wins. Throws IllegalArgumentException. */
export function parseGatewayConfig(values: Iterable<readonly [string, unknown]>): GatewayConfig {
  const ports: Record<string, Port> = {};
  const limits: Record<string, unknown> = {};
  let memory = {};
  for (const [name, given] of values) {
    if (name === MEMORY_SETTING.name) memory = { requestMemoryBytes: parseMemory(given) };
    const [port, limit] = [PORT_SETTINGS.get(name), LIMIT_SETTINGS.get(name)];
    if (port !== undefined) ports[port] = parsePortSetting(name, given);
    if (limit === undefined) continue;
    limits[limit] = typeof given === 'string' ? parseAmount(name, unitOf(name), given) : given;
  }
  checkGatewayLimits(limits);
  return { ports, limits, ...memory };
}

const parseMemory = (given: unknown): number =>
  parseAmount(MEMORY_SETTING.name, 'bytes', typeof given === 'string' ? given : shown(given));

function parsePortSetting(name: string, given: unknown): Port {
  if (given === 'off') return given;
  const text = typeof given === 'string' || typeof given === 'number' ? String(given) : '';
  if (/^\d+$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new IllegalArgumentException(`${name} must be 0 … 65535 or off, not ${shown(given)}`);
}

/** Adds `--<gateway>-port` for each gateway, and `--request-memory-bytes`. */
export function addGatewayFlags(command: Command, parsePort: (text: string) => Port): void {
  for (const { name, title, defaultPort } of GATEWAYS) {
    const help = `${title}, usually ${defaultPort}; 0 takes any free port`;
    command.option(`--${name}-port <N>`, help, parsePort);
  }
  command.option(
    '--request-memory-bytes <BYTES>',
    `${MEMORY_SETTING.what} (default: 512m)`,
    parseMemory,
  );
}

/** Returns a gateway's port from the flags or else the settings; undefined if neither names one. */
export const gatewayPort = (
  name: GatewayName,
  flags: GatewayFlags,
  config: GatewayConfig,
): Port | undefined => flags[`${name}Port`] ?? config.ports[`${name}Port`];

/** Returns the options of the gateways that have a port. */
export function gatewaysOf(
  flags: GatewayFlags,
  config: GatewayConfig,
): Partial<Record<GatewayName, GatewayOptions>> {
  return Object.fromEntries(
    GATEWAYS.flatMap(({ name }) => {
      const port = gatewayPort(name, flags, config) ?? 'off';
      return port === 'off' ? [] : [[name, { port, limits: config.limits }]];
    }),
  );
}

/** Returns the request memory for these listeners. Throws IllegalArgumentException. */
export function requestMemoryOf(
  flags: GatewayFlags,
  config: GatewayConfig,
  listeners: ServerOptions,
): RequestMemory {
  const requestMemoryBytes = flags.requestMemoryBytes ?? config.requestMemoryBytes;
  return createRequestMemory(requestMemoryBytes === undefined ? listeners : { requestMemoryBytes });
}

/** Returns a line of the banner for each gateway that is on. */
export function describeGateways(addresses: Partial<Record<GatewayName, string>>): string[] {
  return GATEWAYS.flatMap(({ name, title }) =>
    addresses[name] === undefined ? [] : `${addresses[name]} for ${title}`,
  );
}
