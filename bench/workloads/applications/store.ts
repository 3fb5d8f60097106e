/** The interface through which the workloads of applications drive a store. */
import type { StoreOptions } from '../embedded/store.ts';

/** A record of eight typed fields. */
export interface Person {
  readonly name: string;
  readonly email: string;
  readonly city: string;
  readonly note: string;
  readonly age: number;
  readonly visits: number;
  readonly score: number;
  readonly active: boolean;
}

/** A person whose other five fields may be absent. */
export type Profile = Pick<Person, 'name' | 'visits' | 'active'> & Partial<Person>;

/** The time to live of a profile. None expires during a run. */
export const PROFILE_TTL_DAYS = 30;

export type Value = string | Uint8Array;
export type Eventually<T> = T | Promise<T>;

/** A team's name and a number. */
export type MemberKey = [team: string, number: number];

/** Records with a key of two parts. */
export interface Members {
  put(key: MemberKey, person: Person): Promise<unknown>;
  /** Changes one field of a record. */
  setVisits(key: MemberKey, visits: number): Promise<unknown>;
  delete(key: MemberKey): Promise<unknown>;
  getVisits(key: MemberKey): Eventually<number | undefined>;
  sumVisits(start: MemberKey, limit: number): Eventually<number>;
}

/** People or profiles. A read of profiles leaves out those that have expired. */
export interface Records {
  putPerson(key: string, person: Profile): Promise<unknown>;
  /** Returns the record as the store decodes it, for a check of all its fields. */
  getPerson(key: string): Eventually<Partial<Record<keyof Person, unknown>> | null | undefined>;
  /** These two decode whole records, and return the `visits` of one or the sum over a range. */
  getVisits(key: string): Eventually<number>;
  sumVisits(start: string, limit: number): Eventually<number>;
}

/** A write is on the disk when its promise resolves. A store holds one kind of row. */
export interface ApplicationStore extends Records {
  /** Saves a whole record, so that no field of the old one remains. */
  replacePerson(key: string, person: Person): Promise<unknown>;
  readonly members: Members;
  put(key: string, value: Value): Promise<unknown>;
  get(key: string): Eventually<Value | null | undefined>;
  delete(key: string): Promise<unknown>;
  firstKey(): Eventually<string | undefined>;
  count(): Eventually<number>;
  setBalance(key: string, balance: number): Promise<unknown>;
  getBalance(key: string): Eventually<number>;
  /** Reads two balances and moves 1 between them, in one transaction. */
  transfer(from: string, to: string): Promise<unknown>;
  close(): unknown;
}

/** Loads the store's package, and creates the folder and the table unless they exist. */
export type OpenApplication = (
  options: Omit<StoreOptions, 'create'>,
) => Eventually<ApplicationStore>;

/** The part of lmdb's interface that the workloads use. */
export interface Lmdb {
  get<T>(key: string | MemberKey): T;
  put(key: string | MemberKey, value: unknown): Promise<unknown>;
  remove(key: string | MemberKey): Promise<unknown>;
  getRange<T = Person>(range: object): Iterable<{ value: T }>;
  getKeys(range: object): Iterable<string>;
  getKeysCount(range: object): number;
  transaction(task: () => void): Promise<unknown>;
  close(): Promise<void>;
}
