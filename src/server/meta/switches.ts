/** The cluster's switches that have no effect on a single server. They are kept in memory. */
export type SwitchName =
  | 'balancer'
  | 'catalogJanitor'
  | 'cleanerChore'
  | 'snapshotCleanup'
  | 'rpcThrottle'
  | 'exceedThrottle'
  | 'replicationPeerModification';

const OFF_AT_FIRST: ReadonlySet<SwitchName> = new Set(['exceedThrottle']);

export class Switches {
  readonly #states = new Map<SwitchName, boolean>();

  isOn(name: SwitchName): boolean {
    return this.#states.get(name) ?? !OFF_AT_FIRST.has(name);
  }

  /** Sets the switch and returns its earlier value. */
  turn(name: SwitchName, on: boolean): boolean {
    const was = this.isOn(name);
    this.#states.set(name, on);
    return was;
  }
}
