/**
 * The store operations behind the commands `tso`, `config` and `txn`. They run in the command's
 * process, or in the process that holds the folder.
 */
import type { Logger } from '../../core/engine/index.ts';
import { IllegalArgumentException } from '../../base/model/index.ts';
import type { Transactions } from '../../base/model/index.ts';
import { optionValues } from '../../embedded/index.ts';
import type { KnobValue, OptionValue, StoreConnection } from '../../embedded/index.ts';
import type { OracleSnapshot } from '../../storage/tso/index.ts';
import { logDecision, logSetting } from '../access/audit.ts';
import { ALLOCATED_TSOS_MAX } from '../http/limits.ts';

export interface Controls extends Pick<Transactions, 'status' | 'list' | 'commit' | 'rollback'> {
  oracle(): Promise<OracleSnapshot>;
  /** Returns `count` TSOs for use outside the store. Throws IllegalArgumentException for too many. */
  allocate(count: number): Promise<{ first: bigint; last: bigint }>;
  settings(): Promise<(KnobValue | OptionValue)[]>;
  setKnob(name: string, value: string, options: { keep: boolean }): Promise<void>;
}

/** Says of each method whether it only reads. */
export const CONTROLS: Readonly<Record<keyof Controls, 'read' | 'write'>> = {
  oracle: 'read',
  allocate: 'write',
  settings: 'read',
  setKnob: 'write',
  status: 'read',
  list: 'read',
  commit: 'write',
  rollback: 'write',
};

const WHO = 'a command';

/** Returns the controls of a store. `log` gets a line for each changed setting and each decision. */
export function controlsOf(connection: StoreConnection, log?: Logger): Controls {
  const { service, transactions } = connection;
  const { clock } = service.env;
  return {
    oracle: async () => service.oracle.snapshot(),
    async allocate(count) {
      if (count > ALLOCATED_TSOS_MAX)
        throw new IllegalArgumentException(`count is from 1 to ${ALLOCATED_TSOS_MAX}`);
      const range = await service.oracle.allocate(count);
      // A read that follows must see the commits below the range. After a WAL failure there are none.
      await service.readPoint.whenReadable(undefined).catch(() => undefined);
      return range;
    },
    // `mustExist` is how the store was opened, not a setting of it.
    settings: async () => [
      ...connection.knobs(),
      ...optionValues({ ...service.settings, mustExist: false }),
    ],
    async setKnob(name, value, options) {
      await connection.setKnob(name, value, options);
      if (log) logSetting(log, WHO, name, value);
    },
    status: (name) => transactions.status(name),
    list: (filter) => transactions.list(filter),
    async commit(name) {
      const status = await transactions.commit(name);
      if (log) logDecision(log, clock, WHO, 'commit', status);
      return status;
    },
    async rollback(name, options) {
      const answer = await transactions.rollback(name, options);
      if (log) logDecision(log, clock, WHO, 'rollback', answer.status ?? name);
      return answer;
    },
  };
}
