/** Finds transactions: undecided ones in memory, and decided ones in the status table. */
import type { TransactionHost } from '../engine/index.ts';
import { invariant } from '../../io/index.ts';
import { NamespaceNotFoundException } from '../../base/model/index.ts';
import type {
  PendingTransactions,
  TransactionFilter,
  TransactionStatus,
} from '../../base/model/index.ts';
import type { Ledger } from './ledger.ts';
import { badRequest } from './requests.ts';
import { Txn, statusOfRecord } from './txn.ts';

const LIST_LIMIT = 100;
const LIST_LIMIT_MAX = 10_000;
const ID_END = 2n ** 63n;

export const keyOf = (namespace: string, label: string): string => `${namespace}\0${label}`;

export class Registry {
  readonly #engine: TransactionHost;
  readonly #ledger: Ledger;
  readonly #byKey = new Map<string, Txn>();
  readonly #byId = new Map<bigint, Txn>();
  readonly #running = new Map<string, number>();
  readonly #freeSlots: number[] = [];
  #slotCount = 0;
  #preparedCount = 0;
  /** Greatest id of a terminal record that was forgotten; 0: none. */
  forgottenTo = 0n;
  /** The cells of loads that are still arriving: they count toward the limits, too. */
  readonly incoming: Set<Pick<Txn, 'bytes' | 'batchBytes'>> = new Set();

  constructor(engine: TransactionHost, ledger: Ledger) {
    this.#engine = engine;
    this.#ledger = ledger;
  }

  /** Throws NamespaceNotFoundException. */
  checkNamespace(namespace: string): void {
    if (this.#engine.schema.namespaces().includes(namespace)) return;
    throw new NamespaceNotFoundException(`Namespace ${namespace} does not exist`);
  }

  add(txn: Txn): void {
    const { namespace, label, id } = txn.facts;
    this.#byKey.set(keyOf(namespace, label), txn);
    this.#byId.set(id, txn);
    this.#running.set(namespace, this.runningIn(namespace) + 1);
  }

  /** Removes a decided transaction and frees its slot. */
  remove(txn: Txn): void {
    const { namespace, label, id } = txn.facts;
    invariant(txn.isDecided, 'only decided transactions leave the registry', label);
    if (!this.#byId.delete(id)) return;
    if (this.#byKey.get(keyOf(namespace, label)) === txn) {
      this.#byKey.delete(keyOf(namespace, label));
    }
    this.#running.set(namespace, this.runningIn(namespace) - 1);
    if (txn.slot !== null) this.#free(txn.slot);
  }

  /** Gives the transaction a slot of the ledger. */
  takeSlot(txn: Txn): number {
    invariant(txn.slot === null, 'a transaction has one slot at most', txn.facts.label);
    const slot = this.#freeSlots.pop() ?? this.#slotCount++;
    txn.slot = slot;
    this.#preparedCount++;
    return slot;
  }

  /** Frees the slot of a transaction whose prepare failed. */
  giveSlot(txn: Txn): void {
    if (txn.slot === null) return;
    this.#free(txn.slot);
    txn.slot = null;
  }

  #free(slot: number): void {
    invariant(this.#preparedCount > 0, 'a slot is freed once', slot);
    this.#freeSlots.push(slot);
    this.#preparedCount--;
  }

  /** Runs `work` on the free slots, which no transaction gets meanwhile. */
  async withFreeSlots(work: (slots: readonly number[]) => Promise<void>): Promise<void> {
    const slots = this.#freeSlots.splice(0);
    try {
      await work(slots);
    } finally {
      for (const slot of slots) this.#freeSlots.push(slot);
    }
  }

  /** Adds the prepared transactions and the free slots that recovery found. */
  recovered(prepared: readonly Txn[], slotCount: number): void {
    this.#slotCount = slotCount;
    const used = new Set(prepared.map(({ slot }) => slot));
    for (let slot = slotCount - 1; slot >= 0; slot--) {
      if (!used.has(slot)) this.#freeSlots.push(slot);
    }
    for (const txn of prepared) this.add(txn);
    this.#preparedCount = prepared.length;
  }

  active(namespace: string, label: string): Txn | undefined {
    return this.#byKey.get(keyOf(namespace, label));
  }

  all(): IterableIterator<Txn> {
    return this.#byId.values();
  }

  /** Counts the undecided transactions. */
  pending(nowMs: number): PendingTransactions {
    let open = 0;
    let prepared = 0;
    let oldestMs: number | null = null;
    for (const { state, preparedMs } of this.all()) {
      if (state === 'OPEN') open++;
      if (state !== 'PREPARED') continue;
      prepared++;
      if (preparedMs !== null && (oldestMs === null || preparedMs < oldestMs))
        oldestMs = preparedMs;
    }
    const oldestPreparedMs = oldestMs === null ? null : Math.max(0, nowMs - oldestMs);
    return { open, prepared, oldestPreparedMs };
  }

  openOf(producer: string): Txn[] {
    return [...this.all()].filter(
      ({ state, facts }) => state === 'OPEN' && facts.producer === producer,
    );
  }

  runningIn(namespace: string): number {
    return this.#running.get(namespace) ?? 0;
  }

  get preparedCount(): number {
    return this.#preparedCount;
  }

  /** Bytes of all undecided transactions. */
  get stagedBytes(): number {
    let bytes = 0;
    for (const txn of this.all()) bytes += txn.bytes;
    for (const load of this.incoming) bytes += load.bytes;
    return bytes;
  }

  /** Bytes of loaded cells in memory. */
  get memoryBytes(): number {
    let bytes = 0;
    for (const { batchBytes } of this.all()) bytes += batchBytes;
    for (const { batchBytes } of this.incoming) bytes += batchBytes;
    return bytes;
  }

  /** Returns the bytes of the transactions that stay in memory until they are decided. */
  residentBytes(spillBytes: number): number {
    let sum = 0;
    for (const { bytes, facts } of this.all()) {
      if (facts.isolation === 'snapshot' || bytes <= spillBytes) sum += bytes;
    }
    return sum;
  }

  /** Returns the transaction or its final status; null if it is unknown or was forgotten. */
  async find(id: bigint): Promise<Txn | TransactionStatus | null> {
    const active = this.#byId.get(id);
    if (active !== undefined) return active;
    const record = await this.#ledger.byId(id);
    return record === null ? null : statusOfRecord(record);
  }

  /** Namespace and label of an id. */
  async byId(id: bigint): Promise<{ namespace: string; label: string } | null> {
    const found = await this.find(id);
    if (found === null) return null;
    return found instanceof Txn ? found.facts : found;
  }

  /** Returns the lowest id from which on no record has been forgotten. */
  async recordsSince(): Promise<bigint> {
    return this.forgottenTo + 1n;
  }

  /** Returns the matching transactions in the order of their ids. */
  async list(filter: TransactionFilter): Promise<TransactionStatus[]> {
    const limit = filter.limit ?? LIST_LIMIT;
    if (!Number.isInteger(limit) || limit < 1 || limit > LIST_LIMIT_MAX) {
      throw badRequest(`limit is from 1 to ${LIST_LIMIT_MAX}`);
    }
    const { reversed = false, after = reversed ? ID_END : 0n } = filter;
    const isBefore = (a: bigint, b: bigint): boolean => (reversed ? a > b : a < b);
    const wanted = (status: TransactionStatus): boolean =>
      isBefore(after, status.txnId) &&
      (filter.namespace === undefined || status.namespace === filter.namespace) &&
      (filter.state === undefined || status.state === filter.state) &&
      (filter.prefix === undefined || status.label.startsWith(filter.prefix));
    const active = [...this.all()].map((txn) => txn.status()).filter(wanted);
    active.sort((a, b) => (isBefore(a.txnId, b.txnId) ? -1 : 1));
    if (filter.state === 'OPEN' || filter.state === 'PREPARED') return active.slice(0, limit);
    const terminal: TransactionStatus[] = [];
    for await (const record of this.#ledger.records(after, !reversed && after > 0n, reversed)) {
      const status = statusOfRecord(record);
      // A transaction in memory may be in a later state than its record.
      if (this.#byId.has(status.txnId) || !wanted(status)) continue;
      terminal.push(status);
      if (terminal.length === limit) break;
    }
    const all = [...active, ...terminal].sort((a, b) => (isBefore(a.txnId, b.txnId) ? -1 : 1));
    return all.slice(0, limit);
  }
}
