/** The dependencies that the REST resources share. */
import type { RequestMemory } from '../../memory/index.ts';
import type { PortableConnection } from '../../../base/model/index.ts';
import type { GatewayLimits } from '../limits.ts';

export interface RestDependencies {
  readonly connection: PortableConnection;
  readonly limits: GatewayLimits;
  readonly memory: RequestMemory;
  /** The version of HBase that a Cellar store reports. Apache HBase is asked for its own. */
  readonly hbaseVersion: string;
  /** When the gateway started. */
  readonly startedMs: number;
}
