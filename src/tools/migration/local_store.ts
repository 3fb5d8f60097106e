import type { MigrationHost, RegionService } from '../../core/engine/index.ts';
import type { Connection, Transactions } from '../../base/model/index.ts';

/** An open store as a push or a pull sees it. An `EmbeddedConnection` is one. */
export interface LocalStore extends Connection {
  readonly engine: MigrationHost;
  readonly service: {
    readonly mutations: Pick<RegionService['mutations'], 'mutateRow'>;
    readonly schema: Pick<RegionService['schema'], 'redescribe'>;
  };
  /** Absent if the engine was opened alone. */
  readonly transactions?: Transactions;
}
