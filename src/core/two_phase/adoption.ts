/**
 * Brings the transactions of a backup into this store. Their records are written first, and their
 * tables are then placed in one manifest commit. Until then the transactions are invisible and
 * their labels are locked. After a crash in between, `Decider#recover` erases them.
 */
import type { TransactionHost } from '../engine/index.ts';
import { StoreException, type KeyedMutex } from '../../io/index.ts';
import { TransactionException } from '../../base/model/index.ts';
import { commitTransaction } from './commit_step.ts';
import type { Decider } from './decider.ts';
import { preparedPuts } from './ledger.ts';
import type { Ledger, LedgerPut, LedgerRecord } from './ledger.ts';
import { keyOf } from './registry.ts';
import type { Registry } from './registry.ts';
import type { Txn } from './txn.ts';
import { txnOfRecord } from './txn.ts';

/** The fields by which a store identifies a transaction. */
export type AdoptedName = Pick<LedgerRecord, 'id' | 'namespace' | 'label'>;

export interface AdoptedTransaction {
  /** Its `origins` name every family that it writes by the ids of this store. */
  readonly record: LedgerRecord;
  /** Its block of cells (cells.ts), with their original ids; null if they are in staged files. */
  readonly block: Uint8Array | null;
}

export interface Adoption {
  /** The names of `transactions`. */
  readonly names: readonly AdoptedName[];
  readonly transactions: AsyncIterable<AdoptedTransaction>;
  /** Further rows of the status table: decided transactions, labels and epochs. */
  readonly rows: AsyncIterable<LedgerPut>;
  /** Places the tables, the staged files and the manifest's records of their transactions. */
  readonly place: () => Promise<void>;
}

interface AdopterDependencies {
  readonly engine: TransactionHost;
  readonly ledger: Ledger;
  readonly registry: Registry;
  readonly decider: Decider;
  readonly queue: KeyedMutex;
}

/** The most rows in one commit. */
const ROWS_MAX = 500;

export class Adopter {
  readonly #deps: AdopterDependencies;

  constructor(deps: AdopterDependencies) {
    this.#deps = deps;
  }

  /** Those whose label or id this store knows, in whatever state. */
  async known(names: readonly AdoptedName[]): Promise<AdoptedName[]> {
    const { registry, ledger } = this.#deps;
    const known: AdoptedName[] = [];
    for (const name of names) {
      const { namespace, label, id } = name;
      const isKnown =
        registry.active(namespace, label) !== undefined ||
        (await ledger.byLabel(namespace, label)) !== null ||
        (await registry.find(BigInt(id))) !== null;
      if (isKnown) known.push(name);
    }
    return known;
  }

  /** Throws LABEL_ALREADY_EXISTS, and what `place` throws; then nothing has changed. */
  adopt(adoption: Adoption): Promise<void> {
    const keys = adoption.names.map(({ namespace, label }) => keyOf(namespace, label));
    return this.#deps.queue.runAll(keys, () => this.#adopt(adoption));
  }

  async #adopt({ names, transactions, rows, place }: Adoption): Promise<void> {
    const { registry, decider, ledger } = this.#deps;
    const [known] = await this.known(names);
    if (known !== undefined) {
      throw new TransactionException('LABEL_ALREADY_EXISTS', `label ${known.label} is used`);
    }
    const written: { readonly record: LedgerRecord; readonly txn: Txn }[] = [];
    try {
      await this.#writeRows(rows);
      for await (const { record, block } of transactions) {
        const txn = txnOfRecord(record);
        const slot = registry.takeSlot(txn);
        written.push({ record, txn });
        await this.#commit(preparedPuts(record, slot, block));
      }
      await place();
    } catch (error) {
      for (const { record, txn } of written) await this.#undo(record, txn);
      throw error;
    }
    await decider.takeOver(new Set(written.map(({ record }) => record.id)));
    registry.forgottenTo = await ledger.forgottenTo();
  }

  async #writeRows(rows: AsyncIterable<LedgerPut>): Promise<void> {
    let puts: LedgerPut[] = [];
    for await (const put of rows) {
      puts.push(put);
      if (puts.length < ROWS_MAX) continue;
      await this.#commit(puts);
      puts = [];
    }
    if (puts.length > 0) await this.#commit(puts);
  }

  async #commit(puts: readonly LedgerPut[]): Promise<void> {
    const { engine, ledger } = this.#deps;
    await commitTransaction(engine, ledger, {
      puts,
      groups: [],
      txnId: 0n,
      label: null,
      isFresh: false,
      isDistinct: true,
    });
  }

  /** Erases an adopted record. If that fails it keeps its slot, and the next open erases it. */
  async #undo(record: LedgerRecord, txn: Txn): Promise<void> {
    const { engine, ledger, registry } = this.#deps;
    try {
      await ledger.erase(record, txn.slot!);
      registry.giveSlot(txn);
    } catch (error) {
      if (!(error instanceof StoreException)) throw error;
      const { label } = record;
      engine.logger.warn(
        { label, error },
        'failed to remove a transaction of an interrupted restore; the next open retries',
      );
    }
  }
}
