/** The flags of the Thrift and REST gateways, which `cellar serve` and `cellar gateway` share. */
import type { Command } from 'commander';
import { GATEWAYS } from '../server/index.ts';
import type { GatewayName, GatewayOptions } from '../server/index.ts';

type Port = number | 'off';

export type GatewayFlags = { readonly [name in GatewayName as `${name}Port`]?: Port };

/** Adds `--<gateway>-port` for each gateway. */
export function addGatewayFlags(command: Command, parsePort: (text: string) => Port): void {
  for (const { name, title, defaultPort } of GATEWAYS) {
    const help = `${title}, usually ${defaultPort}; 0 takes any free port`;
    command.option(`--${name}-port <N>`, help, parsePort);
  }
}

/** Returns the options of the gateways that are on. */
export function gatewaysOf(flags: GatewayFlags): Partial<Record<GatewayName, GatewayOptions>> {
  return Object.fromEntries(
    GATEWAYS.flatMap(({ name }) => {
      const port = flags[`${name}Port`] ?? 'off';
      return port === 'off' ? [] : [[name, { port }]];
    }),
  );
}

/** Returns a line of the banner for each gateway that is on. */
export function describeGateways(addresses: Partial<Record<GatewayName, string>>): string[] {
  return GATEWAYS.flatMap(({ name, title }) =>
    addresses[name] === undefined ? [] : `${addresses[name]} for ${title}`,
  );
}
