import type { Logger } from '../../core/engine/index.ts';
import type { RequestMemory } from '../memory/index.ts';
import type { GatewayLimits } from './limits.ts';
import type { Env } from '../../io/index.ts';
import type { PortableConnection } from '../../base/model/index.ts';
import type { ApiAuth } from '../http/api/index.ts';
import type { ServerPlace } from '../net/place.ts';
import type { ParkedWrites } from '../rpc/parked_calls.ts';
import type { RequestLog } from '../metrics/request_log.ts';

/** The dependencies of a gateway's listener, in a server and in `cellar gateway` alike. */
export interface GatewayContext {
  /** A store of this process, a Cellar server or Apache HBase. The gateway does not close it. */
  readonly connection: PortableConnection;
  readonly env: Env;
  readonly limits: GatewayLimits;
  readonly memory: RequestMemory;
  readonly requests: RequestLog;
  readonly logger: Logger | undefined;
  /** The users and tokens of the HTTP API, which also guard REST. */
  readonly auth: ApiAuth | undefined;
  /** The parked writes of a store of this process. */
  readonly parked?: ParkedWrites | undefined;
  /** The server of this process; null if the connection is a remote one. */
  readonly place: ServerPlace | null;
}
