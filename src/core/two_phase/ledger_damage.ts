/**
 * Handles a status table with damaged files. The states of transactions cannot all be known then,
 * and a wrong "not found" would lose rows, so every transaction operation is refused. The store
 * serves everything else, and removes nothing that may belong to a prepared transaction. Once the
 * files are restored, recovery counts the time since the damage was first found as downtime.
 */
import type { TransactionHost } from '../engine/index.ts';
import { TransactionException } from '../../base/model/index.ts';
import type { Stager } from './staging/stager.ts';

/** The manifest's setting for when the damage was first found, in Unix milliseconds. */
const SINCE_SETTING = 'txn.ledger_damaged_since_ms';

/**
 * Throws TXN_LEDGER_CORRUPT if an open has recorded damage of the status table. Call it before
 * copying the table's files. A store that takes no writes records no damage.
 */
export function requireWholeLedger({ manifest }: Pick<TransactionHost, 'manifest'>): void {
  if (manifest.get('setting', SINCE_SETTING) === undefined) return;
  throw new TransactionException(
    'TXN_LEDGER_CORRUPT',
    'the transaction status table is damaged, and a copy of the store would hold it: export the tables, or restore its file first',
  );
}

interface LedgerDamageDependencies {
  readonly engine: TransactionHost;
  readonly stager: Stager;
}

export class LedgerDamage {
  readonly #deps: LedgerDamageDependencies;
  #refusal: TransactionException | null = null;

  constructor(deps: LedgerDamageDependencies) {
    this.#deps = deps;
  }

  /** The TXN_LEDGER_CORRUPT that recovery met; null if it could read the status table. */
  get refusal(): TransactionException | null {
    return this.#refusal;
  }

  /** Throws TXN_LEDGER_CORRUPT. */
  check(): void {
    if (this.#refusal === null) return;
    const { code, message, facts } = this.#refusal;
    throw new TransactionException(code, message, facts, { cause: this.#refusal });
  }

  /**
   * Runs `recover`, and refuses transactions if it meets damage. `downSinceMs` is when an earlier
   * open found damage; null if none did.
   */
  async guard(recover: (downSinceMs: number | null) => Promise<void>): Promise<void> {
    const { engine } = this.#deps;
    const since = engine.manifest.get('setting', SINCE_SETTING);
    try {
      await recover(since === undefined ? null : Number(since.value));
    } catch (error) {
      const isDamage = error instanceof TransactionException && error.code === 'TXN_LEDGER_CORRUPT';
      if (!isDamage) throw error;
      await this.#refuse(error, since === undefined);
      return;
    }
    if (since !== undefined && engine.oracle.refusal() === null) {
      await engine.manifest.saveSetting(SINCE_SETTING, null);
    }
  }

  async #refuse(refusal: TransactionException, isNew: boolean): Promise<void> {
    const { engine, stager } = this.#deps;
    this.#refusal = refusal;
    const { path, offset } = refusal.facts;
    engine.logger.error(
      { path, offset },
      `${refusal.message}; transactions are refused until it is restored; tables are served and prepared transactions are kept`,
    );
    if (isNew && engine.oracle.refusal() === null) {
      await engine.manifest.saveSetting(SINCE_SETTING, String(engine.oracle.nowMs()));
    }
    for (const label of await stager.finishKnown()) {
      engine.logger.error(
        { label },
        'it is not known whether this staged transaction was committed: its rows are not visible until the status table is restored',
      );
    }
  }
}
