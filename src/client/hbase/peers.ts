/** The replication peers of a cluster, as far as `cellar pull --follow` manages its own. */
import { Fields, encodeTableName } from '../../protocol/hbase/index.ts';
import type { Limits } from '../options.ts';
import { AdminCalls } from './admin_calls.ts';
import type { Cluster } from './cluster.ts';

/** ReplicationState.State. */
const DISABLED = 1;

export class ReplicationPeers {
  readonly #cluster: Cluster;
  readonly #limits: Limits;

  constructor(cluster: Cluster, limits: Limits) {
    this.#cluster = cluster;
    this.#limits = limits;
  }

  /** Adds a peer for these tables alone. The cluster queues their edits until it is enabled. */
  addDisabled(id: string, clusterKey: string, tables: readonly string[]): Promise<void> {
    const names = tables.map((table) => ({ name: encodeTableName(table) }));
    const config = { clusterKey, tables: names, replicateAll: false };
    return this.#run(`adding replication peer ${id}`, (calls) =>
      calls.procedure('AddReplicationPeer', { id, config, state: { value: DISABLED } }),
    );
  }

  enable(id: string): Promise<void> {
    return this.#run(`enabling replication peer ${id}`, (calls) =>
      calls.procedure('EnableReplicationPeer', { name: Buffer.from(id) }),
    );
  }

  /** Returns null if there is no such peer. The master reads `id` as a regular expression. */
  state(id: string): Promise<'enabled' | 'disabled' | null> {
    return this.#run(`reading replication peer ${id}`, async (calls) => {
      const [peer] = (await calls.read('ListReplicationPeers', { name: Buffer.from(id) })).names;
      if (peer === undefined) return null;
      return new Fields(peer).message(2)?.int(1, 0) === DISABLED ? 'disabled' : 'enabled';
    });
  }

  /** Removes the peer, if it exists. */
  async remove(id: string): Promise<void> {
    if ((await this.state(id)) === null) return;
    return this.#run(`removing replication peer ${id}`, (calls) =>
      calls.procedure('RemoveReplicationPeer', { name: Buffer.from(id) }),
    );
  }

  #run<T>(what: string, work: (calls: AdminCalls) => Promise<T>): Promise<T> {
    const cluster = this.#cluster;
    return cluster.session.run(what, this.#limits, (op) => work(new AdminCalls(cluster, op)));
  }
}
