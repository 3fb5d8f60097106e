/** Two-phase loads on a Cellar server. */
import { checkLoadOperation } from '../../base/calls/index.ts';
import { toError } from '../../io/index.ts';
import { XaException } from '../../base/model/index.ts';
import type { LoadOperation, LoadOptions, LoadResult } from '../../base/model/index.ts';

type Load<Name> = (
  name: Name,
  seq: number,
  operations: readonly LoadOperation[],
  options?: LoadOptions,
) => Promise<LoadResult>;

/** Returns `load` with the store's checks, so that a value that cannot be sent fails as it does there. */
export function checkedLoad<Name>(load: Load<Name>, kind: 'xa' | 'transactions'): Load<Name> {
  return async (name, seq, operations, options) => {
    try {
      if (Array.isArray(operations)) operations.forEach(checkLoadOperation);
    } catch (error) {
      // Only the server knows whether this caller may abort, so it gets a load that it must refuse.
      if (options?.abortOnError === true) {
        await load(name, seq, null as never, options).catch(() => undefined);
      }
      const cause = toError(error);
      throw kind === 'xa' ? new XaException('XAER_INVAL', cause.message, { cause }) : cause;
    }
    return load(name, seq, operations, options);
  };
}
