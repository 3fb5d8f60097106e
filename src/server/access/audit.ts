/**
 * Audit lines for an operator's manual changes. They are warnings, so that they show by default.
 */
import type { Logger } from '../../core/engine/index.ts';
import type { Env } from '../../io/index.ts';

/** What is known of a transaction. A rollback of an unknown one has only its name. */
interface Decided {
  readonly label?: string | undefined;
  readonly txnId?: bigint | undefined;
  readonly tso?: bigint | null;
}

/** Logs that `who` has committed or rolled back a two-phase transaction. */
export function logDecision(
  log: Logger,
  clock: Env['clock'],
  who: string,
  audit: 'commit' | 'rollback',
  { label, txnId, tso }: Decided,
): void {
  const when = new Date(clock.nowMs()).toISOString();
  log.warn(
    { audit, who, when, label, txn_id: txnId?.toString() ?? null, tso: tso?.toString() ?? null },
    'a transaction was decided by hand',
  );
}

/** Logs that `who` has changed a setting. */
export function logSetting(log: Logger, who: string, knob: string, value: unknown): void {
  log.warn({ who, knob, value }, 'changed a setting');
}
