import type { Env } from '../../io/index.ts';
import type { Logger } from '../../core/engine/index.ts';
import type { RequestLog } from '../metrics/request_log.ts';
import type { TrafficBudget } from './budget.ts';
import type { RpcLimits } from './limits.ts';
import type { RpcService } from './service.ts';

export type Admit = (service: RpcService, authorization: string | undefined) => Promise<RpcService>;

/** The state and dependencies that all RPC connections of a server share. */
export interface ConnectionContext {
  readonly services: ReadonlyMap<string, RpcService>;
  /** Returns the service as a client with these credentials may use it. Absent: all may. */
  readonly admit?: Admit | undefined;
  readonly env: Pick<Env, 'timers' | 'clock'>;
  readonly limits: RpcLimits;
  readonly clusterId: string;
  readonly logger: Logger;
  /** Null: calls are not counted. */
  readonly requests: RequestLog | null;
  /** The buffer that every socket is read into. */
  readonly scratch: Uint8Array;
  /** See FrameInput. */
  readonly spares: Uint8Array[];
  readonly budget: TrafficBudget;
  /** As in `ServerDependencies`. */
  readonly isLocal: boolean;
}
