/**
 * Opens and closes the replica and the secondaries (`core/engine/open`) of a caller that is not the
 * holder, and decides which reads they answer.
 */
import { OFFER_VERSION, Replica } from '../core/engine/index.ts';
import type { Offer, OfferRequest, OpenOptions, Secondary } from '../core/engine/index.ts';
import { HeadReader, supportsHead } from '../io/index.ts';
import type { Env, Timer } from '../io/index.ts';
import { NOT_LOCAL } from '../client/index.ts';
import type { LocalRead, LocalSource } from '../client/index.ts';
import { MissAccount, MissAccounts } from './miss_accounts.ts';
import { OpenBudget } from './open_budget.ts';
import { SecondaryTable } from './secondary_table.ts';
import type { ScanRecord } from './secondary_table.ts';

/** A read pays for the replay of this much WAL, which takes about as long as a call. */
const REPLAY_BYTES_PER_READ = 4096;
/** A transaction in the holder costs about as much as this many calls. */
const READS_PER_TRANSACTION = 8;
/** A review closes the files that the holder has replaced. */
const REVIEW_MS = 1000;
/** After so many reviews without a read, all files and memory are released. */
const IDLE_REVIEWS_MAX = 3;

interface Opened extends ScanRecord {
  readonly secondary: Secondary;
  readonly replica: Replica;
  readonly head: HeadReader;
  /** The number of reads that it has begun. */
  reads: number;
  /** The number of holds that have not been released. */
  holds: number;
}

/**
 * Keeps a secondary open, with its tables, memstores and open files, even once it is obsolete. It
 * keeps nothing in the holder, so a read fails if it needs a file that was deleted before its open.
 */
export interface SecondaryHold {
  readonly secondary: Secondary;
  /** Call it exactly once. */
  readonly release: () => void;
}

export class Secondaries implements LocalSource {
  askForOffer: LocalSource['askForOffer'] = async () => null;
  readonly #env: Env;
  readonly #folder: string;
  readonly #options: OpenOptions;
  /** For tests: a read waits for the open and for the whole replay, whatever they cost. */
  readonly #isEager: boolean;
  #opened: Opened | null = null;
  #opening: Promise<void> | null = null;
  #closing: Promise<void> = Promise.resolve();
  #replica: Replica | null = null;
  readonly #budget = new OpenBudget();
  readonly #accounts = new MissAccounts();
  /** Grows whenever the replica is given up, which voids an open that is under way. */
  #losses = 0;
  #idleReviews = 0;
  #timer: Timer | null = null;

  constructor(env: Env, folder: string, options: OpenOptions, isEager: boolean) {
    this.#env = env;
    this.#folder = folder;
    this.#options = options;
    this.#isEager = isEager;
  }

  read<T>(table: string, read: LocalRead<T>, isOfRow: boolean): T | Promise<T> | typeof NOT_LOCAL {
    this.#noteUse();
    const result = this.#readOpened(table, read, isOfRow);
    const opening = result === NOT_LOCAL ? this.#earn(1) : null;
    if (opening === null) return result;
    return opening.then(() => {
      const late = this.#readOpened(table, read, isOfRow);
      if (late === NOT_LOCAL) throw new RangeError('the secondary cannot answer');
      return late;
    });
  }

  /**
   * Returns a hold for one run of a transaction, on a secondary that has just caught up. Returns
   * null if there is none now. Only an eager caller gets a promise, which never rejects.
   */
  hold(): SecondaryHold | null | Promise<SecondaryHold | null> {
    this.#noteUse();
    const hold = this.#holdOpened();
    if (hold !== null) return hold;
    return this.#earn(READS_PER_TRANSACTION)?.then(() => this.#holdOpened()) ?? null;
  }

  #holdOpened(): SecondaryHold | null {
    const opened = this.#catchUp(READS_PER_TRANSACTION);
    if (opened === null) return null;
    opened.reads += READS_PER_TRANSACTION;
    opened.holds++;
    const release = (): void => {
      if (--opened.holds === 0 && opened !== this.#opened) this.#track(opened.secondary.close());
    };
    return { secondary: opened.secondary, release };
  }

  /** Counts calls towards an open, if there is no secondary. Returns the open to an eager caller. */
  #earn(reads: number): Promise<void> | null {
    if (this.#opened !== null) return null;
    if (this.#isEager) return this.#beginOpen();
    if (this.#opening === null && this.#budget.count(reads)) void this.#beginOpen();
    return null;
  }

  #noteUse(): void {
    this.#idleReviews = 0;
    this.#timer ??= this.#env.timers.after(REVIEW_MS, this.#review);
  }

  /** Returns the secondary, if it has caught up at the price of so many reads. */
  #catchUp(reads: number): Opened | null {
    const opened = this.#opened;
    if (opened === null) return null;
    const { secondary, replica } = opened;
    replica.creditBytes += this.#isEager ? Infinity : reads * REPLAY_BYTES_PER_READ;
    if (secondary.catchUp(this.#isEager ? Infinity : undefined)) return opened;
    if (secondary.isObsolete) this.#retire();
    return null;
  }

  #readOpened<T>(
    table: string,
    read: LocalRead<T>,
    isOfRow: boolean,
  ): T | Promise<T> | typeof NOT_LOCAL {
    try {
      const name = this.#opened?.secondary.engine.catalog.find(table)?.name;
      if (name === undefined) {
        // It may have been created since the offer, which the secondary then finds out.
        this.#catchUp(1);
        return NOT_LOCAL;
      }
      const account = this.#isEager ? new MissAccount() : this.#accounts.admit(name, isOfRow);
      if (account === null) return NOT_LOCAL;
      const opened = this.#catchUp(1);
      if (opened === null || !opened.secondary.knowsTimeOf(table)) return NOT_LOCAL;
      if (this.#isEager) opened.scansToSkip = 0;
      const { engine } = opened.secondary;
      const result = read(new SecondaryTable(engine, table, opened, account));
      opened.reads++;
      return result instanceof Promise ? engine.track(() => result) : result;
    } catch {
      // If the call itself is wrong, the holder has the same error.
      return NOT_LOCAL;
    }
  }

  #beginOpen(): Promise<void> {
    return (this.#opening ??= this.#open().finally(() => (this.#opening = null)));
  }

  /** Never rejects. Whatever fails, reads go on through the holder. */
  async #open(): Promise<void> {
    const losses = this.#losses;
    let head: HeadReader | null = null;
    try {
      if (!supportsHead(this.#folder)) return;
      head = new HeadReader(this.#folder);
      const since = this.#replica?.edition ?? null;
      const request: OfferRequest = { version: OFFER_VERSION, since };
      const offer = (await this.askForOffer(request)) as Offer | null;
      if (offer === null || losses !== this.#losses) return;
      const hasAllTables = offer.edition.series !== since?.series;
      const tableBytes = offer.tables.reduce((sum, { edits }) => sum + edits.length, 0);
      this.#budget.offered(tableBytes, hasAllTables);
      if (hasAllTables) await this.#replace();
      const replica = this.#replica!;
      if (offer.memstoreHeapBytes > replica.limitBytes || losses !== this.#losses)
        return this.#closeReplica();
      const secondary = await replica.follow(offer, head);
      this.#opened = { secondary, replica, head, reads: 0, holds: 0, scansToSkip: 0 };
      head = null;
      if (losses !== this.#losses) this.#closeReplica();
    } catch {
      // The holder has gone, or this user may not read its files.
      this.#closeReplica();
    } finally {
      head?.close();
      if (this.#opened === null && losses === this.#losses) this.#budget.failed();
    }
  }

  /** Opens an empty replica, for an offer that has all tables. */
  async #replace(): Promise<void> {
    this.#closeReplica();
    this.#replica = await Replica.open({
      env: this.#env,
      folder: this.#folder,
      options: this.#options,
      onBlockRead: (table, bytes, wasCompressed) =>
        this.#accounts.charge(table, bytes, wasCompressed),
      onShed: () => this.#fail(),
    });
  }

  /** Ends an obsolete secondary, and keeps the replica for the next, unless its replay has failed. */
  #retire(): void {
    if (this.#opened!.replica.isBroken) return this.#fail();
    this.#budget.retired(this.#opened!.reads);
    this.#drop();
  }

  #drop(): void {
    if (this.#opened === null) return;
    const { secondary, head, holds } = this.#opened;
    this.#opened = null;
    secondary.isObsolete = true;
    head.close();
    if (holds === 0) this.#track(secondary.close());
  }

  #closeReplica(): void {
    this.#drop();
    if (this.#replica !== null) this.#track(this.#replica.close());
    this.#replica = null;
  }

  #track(closing: Promise<void>): void {
    this.#closing = this.#closing.then(() => closing);
  }

  #fail(): void {
    this.#losses++;
    this.#closeReplica();
    this.#budget.failed();
  }

  readonly #review = (): void => {
    if (this.#idleReviews++ === IDLE_REVIEWS_MAX) return this.reset();
    this.#timer = this.#env.timers.after(REVIEW_MS, this.#review);
    this.#opened?.secondary.review();
    if (this.#opened?.secondary.isObsolete === true) this.#retire();
    this.#replica?.closeLogFile();
    if (this.#replica === null || this.#opened !== null) return;
    // Only an offer tells which files the holder has replaced. Without one, all are closed.
    void this.#beginOpen().then(() => this.#opened ?? this.#opening ?? this.#closeReplica());
  };

  /** Releases the files and the memory. Call it when the holder has gone. */
  reset(): void {
    this.#losses++;
    this.#closeReplica();
    this.#budget.reset();
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** Call it after the last `read`, and after the last hold is released. Never rejects. */
  async close(): Promise<void> {
    this.reset();
    await this.#opening;
    await this.#closing;
  }
}
