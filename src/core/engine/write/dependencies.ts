/** The parts of the engine that row writes use. `RegionServer` provides them. */
import type { Env } from '../../../io/index.ts';
import type { Oracle } from '../../../storage/tso/index.ts';
import type { CommitQueue } from '../commit/commit_queue.ts';
import type { Nonces } from '../commit/nonces.ts';
import type { Settings } from '../options.ts';
import type { Reads } from '../read/reads.ts';
import type { Catalog } from '../state/catalog.ts';
import type { ReadPoint } from '../state/read_point.ts';
import type { RowWriter } from './row_writer.ts';

export interface WriteDependencies {
  readonly env: Env;
  readonly settings: Settings;
  readonly durability: number;
  readonly oracle: Oracle;
  readonly catalog: Catalog;
  readonly readPoint: ReadPoint;
  readonly queue: CommitQueue;
  readonly nonces: Nonces;
  readonly reads: Reads;
  readonly rows: RowWriter;
  /** Throws StoreClosedException. */
  checkOpen(): void;
}
