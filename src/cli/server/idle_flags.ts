/** Finds the flags of `cellar serve` that have no effect beside the others. */

/** The flags that decide this. Those of `open` are among `set`, as NAME=VALUE. */
interface Flags {
  readonly dir?: string;
  readonly set?: readonly string[];
  readonly rpcPort?: number | 'off';
  readonly zookeeperPort?: number | 'off';
  readonly httpPort?: number | 'off';
  readonly rpcTunnel?: boolean;
}

/** Settings of a data folder's log and recovery. */
const OF_A_FOLDER = /^(async_sync_ms|blocking_sync|salvage|must_exist)=/;

/** Returns a warning for each such flag. */
export function findIdleFlags(flags: Flags): string[] {
  const given = (...names: string[]): string[] =>
    names.filter((name) => Reflect.get(flags, name) !== undefined);
  const hasHttp = flags.httpPort !== 'off';
  const hasRpc = flags.rpcPort !== 'off' || (hasHttp && flags.rpcTunnel === true);
  const hasZooKeeper = flags.zookeeperPort !== 'off';
  const ofAFolder = (flags.set ?? []).flatMap((setting) => OF_A_FOLDER.exec(setting)?.[1] ?? []);
  const rules: [isIdle: boolean, names: string[], reason: string][] = [
    [!hasHttp, given('rpcTunnel', 'allowReset'), 'HTTP is off'],
    [!hasZooKeeper, given('znodeParent'), 'ZooKeeper is off'],
    [!hasRpc, given('defaultFs', 'snapshotDir'), 'RPC is off'],
    [!hasRpc && !hasZooKeeper, given('advertise'), 'RPC and ZooKeeper are off'],
    [flags.dir === undefined, [...given('durability'), ...ofAFolder], 'the store is in memory'],
  ];
  return rules.flatMap(([isIdle, names, reason]) =>
    isIdle ? names.map((name) => `${flagOf(name)} has no effect, because ${reason}`) : [],
  );
}

const flagOf = (name: string): string =>
  `--${name.replaceAll(/[A-Z]/g, '-$&').replaceAll('_', '-').toLowerCase()}`;
