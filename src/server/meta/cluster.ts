/** Presents this process as a cluster: its id, its system tables and its advertised names. */
import type { RegionService } from '../../core/engine/index.ts';
import type { ServerName } from '../../protocol/hbase/index.ts';
import type { ServerPlace } from '../net/place.ts';
import type { SystemRegion } from '../rpc/service.ts';
import { Switches } from './switches.ts';
import { SystemTables } from './system_tables.ts';

/** The version that is reported to clients, which choose their requests by it. */
export const HBASE_VERSION = '2.6.3';

export class Cluster {
  readonly engine: RegionService;
  readonly place: ServerPlace;
  readonly system: SystemTables;
  readonly switches: Switches = new Switches();

  private constructor(engine: RegionService, place: ServerPlace, system: SystemTables) {
    this.engine = engine;
    this.place = place;
    this.system = system;
  }

  get clusterId(): string {
    return this.place.clusterId;
  }

  /** The caller still owns `engine` and `place`, and must close the cluster before the engine. */
  static async start(engine: RegionService, place: ServerPlace): Promise<Cluster> {
    return new Cluster(engine, place, await SystemTables.open(engine, place));
  }

  /** The regions of the system tables, for the service of gets and scans. */
  get systemRegions(): readonly SystemRegion[] {
    return this.system.regions;
  }

  /**
   * Returns the server name to advertise to a client whose connection arrived at `localAddress`.
   */
  serverName(peer: { readonly localAddress: string }): ServerName {
    return { ...this.place.addressFor(peer), startCode: this.place.startCode };
  }

  /**
   * Returns the master's name: the same address with another start code. Tools such as Canary
   * count region servers by removing the master's name from the list.
   */
  masterName(peer: { readonly localAddress: string }): ServerName {
    const server = this.serverName(peer);
    return { ...server, startCode: server.startCode + 1 };
  }

  close(): Promise<void> {
    return this.system.close();
  }
}
