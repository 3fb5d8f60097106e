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

/** A write is on the disk when its promise resolves. A store holds one kind of row. */
export interface ApplicationStore {
  putPerson(key: string, person: Person): Promise<unknown>;
  /** Saves a whole record, so that no field of the old one remains. */
  replacePerson(key: string, person: Person): Promise<unknown>;
  /** These two decode whole records, and return the `visits` of one or the sum over a range. */
  getVisits(key: string): Eventually<number>;
  sumVisits(start: string, limit: number): Eventually<number>;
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
