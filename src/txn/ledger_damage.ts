/**
 * A ledger whose files are damaged. What is prepared, and what was decided, cannot all be known then, so no verb is answered: a
 * wrong "there is none" would lose rows. The store serves everything else. Nothing that may belong to a prepared transaction is
 * removed; once the files are whole again, the next opening takes everything over as if the store had been down since the first
 * opening that found the damage.
 */
import type { TransactionHost } from '../engine/index.ts';
import { put, remove } from '../manifest/index.ts';
import { TransactionException } from '../model/index.ts';
import type { Stager } from './staging/stager.ts';

/** A setting of the manifest: since when the damage is known, Unix milliseconds. */
const SINCE_SETTING = 'txn.ledger_damaged_since_ms';

/**
 * For who copies the ledger's files as they are: throws TXN_LEDGER_CORRUPT if the opening found them damaged. A store that takes no writes
 * has not noted it.
 */
export function requireWholeLedger({ manifest }: Pick<TransactionHost, 'manifest'>): void {
  if (manifest.get('setting', SINCE_SETTING) === undefined) return;
  throw new TransactionException(
    'TXN_LEDGER_CORRUPT',
    'the transaction status table is damaged, and a copy of the store would hold it: export the tables, or restore its file first',
  );
}

export interface LedgerDamageParts {
  readonly server: TransactionHost;
  readonly stager: Stager;
}

export class LedgerDamage {
  readonly #parts: LedgerDamageParts;
  #refusal: TransactionException | null = null;

  constructor(parts: LedgerDamageParts) {
    this.#parts = parts;
  }

  /** TXN_LEDGER_CORRUPT, which the opening met; null: the ledger was read. */
  get refusal(): TransactionException | null {
    return this.#refusal;
  }

  /** Throws TXN_LEDGER_CORRUPT. */
  check(): void {
    if (this.#refusal === null) return;
    const { code, message, facts } = this.#refusal;
    throw new TransactionException(code, message, facts, { cause: this.#refusal });
  }

  /** Runs the recovery, which is told since when transactions could not be decided; null: it is not known. */
  async guard(recover: (downSinceMs: number | null) => Promise<void>): Promise<void> {
    const { server } = this.#parts;
    const since = server.manifest.get('setting', SINCE_SETTING);
    try {
      await recover(since === undefined ? null : Number(since.value));
    } catch (error) {
      const isDamage = error instanceof TransactionException && error.code === 'TXN_LEDGER_CORRUPT';
      if (!isDamage) throw error;
      await this.#refuse(error, since === undefined);
      return;
    }
    if (since !== undefined && server.oracle.refusal() === null) {
      await server.manifest.commit([remove('setting', SINCE_SETTING)]);
    }
  }

  async #refuse(refusal: TransactionException, isNew: boolean): Promise<void> {
    const { server, stager } = this.#parts;
    this.#refusal = refusal;
    const { path, offset } = refusal.facts;
    server.logger.error(
      { path, offset },
      `${refusal.message}; transactions are refused until it is restored; tables are served and prepared transactions are kept`,
    );
    if (isNew && server.oracle.refusal() === null) {
      const record = { name: SINCE_SETTING, value: String(server.oracle.nowMs()) };
      await server.manifest.commit([put('setting', record)]);
    }
    for (const label of await stager.finishKnown()) {
      server.logger.error(
        { label },
        'it is not known whether this staged transaction was committed: its rows are not visible until the status table is restored',
      );
    }
  }
}
