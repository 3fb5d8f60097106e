/** The flags that `push` and `pull` share. These commands have two peers: the store and the cluster. */
import type { Command } from 'commander';
import { parseClusterUrl } from '../../../client/index.ts';
import type { ClusterOptions } from '../../../tools/migration/index.ts';
import { addBandwidth } from '../export.ts';
import { connectOptionsOf } from '../../targets/connect_options.ts';
import type { CliIo } from '../../runtime/context.ts';
import { writerUnless } from '../../targets/command_roles.ts';
import { addTargetOptions } from '../../targets/target.ts';
import type { TargetOptions } from '../../targets/target.ts';

export interface MigrationFlags extends TargetOptions {
  readonly tables?: string;
  readonly replace?: boolean;
  readonly bandwidth?: number;
  readonly clusterUser?: string;
}

export const PEERS_HELP = `
--server, --user and --token are for the local store's server. --timeout and the TLS and Kerberos
options are for the cluster. A served store connects to the cluster itself, so URL must be valid
on its machine.`;

export function addMigrationOptions(command: Command): Command {
  return addBandwidth(
    addTargetOptions(command, writerUnless('status'), 'the Cellar server of the local store'),
  )
    .option('--tables <TABLE,...>', 'only these tables')
    .option('--cluster-user <NAME>', "the user on the cluster; default: the process's");
}

/** Returns the flags that lead to the local store. */
export function storeFlagsOf(flags: MigrationFlags): TargetOptions {
  const { data, server, user, token, commandRole } = flags;
  const given = Object.entries({ data, server, user, token });
  return { ...Object.fromEntries(given.filter(([, value]) => value !== undefined)), commandRole };
}

/** Returns the options for the cluster, which never gets the credentials of the store's server. */
export async function clusterOptionsOf(flags: MigrationFlags, io: CliIo): Promise<ClusterOptions> {
  const {
    credentials: _credentials,
    user: _user,
    isCommand: _isCommand,
    ...options
  } = await connectOptionsOf(flags, io);
  return flags.clusterUser === undefined ? options : { ...options, user: flags.clusterUser };
}

export interface CopyOptions {
  readonly tables?: readonly string[];
  readonly replace: boolean;
  readonly bytesPerSecondMax: number;
  readonly connection: ClusterOptions;
}

/** Returns the options that both tasks take. Throws for a bad URL, before any folder is opened. */
export async function copyOptionsOf(
  url: string,
  flags: MigrationFlags,
  io: CliIo,
): Promise<CopyOptions> {
  parseClusterUrl(url);
  return {
    ...(flags.tables === undefined ? {} : { tables: flags.tables.split(',') }),
    replace: flags.replace === true,
    bytesPerSecondMax: flags.bandwidth ?? 0,
    connection: await clusterOptionsOf(flags, io),
  };
}
