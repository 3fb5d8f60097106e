/**
 * Authenticates callers by their Authorization header: Basic (user and password) or Bearer (token).
 * A server without users and tokens treats every caller as an administrator.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import { Mutex } from '../../io/index.ts';
import {
  IllegalArgumentException,
  RegionTooBusyException,
  checkOptionNames,
} from '../../base/model/index.ts';
import { matchesHash, parsePasswordHash } from './password_hash.ts';
import type { PasswordHash } from './password_hash.ts';

/** A user has either `password` or `passwordHash`. */
export interface ApiUser {
  /** The name with which the user authenticates. */
  readonly name: string;
  /** The password in plain text. */
  readonly password?: string;
  /** As `cellar hash-password` prints it. */
  readonly passwordHash?: string;
  /** May use the oracle, run tasks and decide the transactions of others. Default false. */
  readonly admin?: boolean;
}

/** A bearer token, with the name and rights of the client that presents it. */
export interface ApiToken {
  /** The secret that a client sends as `Authorization: Bearer`. */
  readonly token: string;
  /** The user name under which the token's client acts. */
  readonly name: string;
  /** Grants an administrator's rights, as `admin` of an {@link ApiUser} does. Default false. */
  readonly admin?: boolean;
}

/** The users and tokens that a server accepts. */
export interface ApiAuth {
  /** The users that may authenticate with a password. Default: none. */
  readonly users?: readonly ApiUser[];
  /** The accepted bearer tokens. Default: none. A server without users and tokens is open. */
  readonly tokens?: readonly ApiToken[];
}

/** An authenticated user or token. */
export interface Caller {
  readonly name: string;
  readonly isAdmin: boolean;
}

interface Account {
  readonly caller: Caller;
  readonly hash: PasswordHash | null;
  /** SHA-256 of the secret. For a hashed password it is null until the first successful login. */
  digest: Uint8Array | null;
}

const ANONYMOUS: Caller = { name: 'anonymous', isAdmin: true };
const AUTHORIZATION = /^(Basic|Bearer) +([A-Za-z0-9+/=._~-]+) *$/i;
const HASH_CHECKS_WAITING_MAX = 64;

const digestOf = (text: string): Uint8Array => createHash('sha256').update(text, 'utf8').digest();

export class Authenticator {
  readonly #users: readonly Account[];
  readonly #tokens: readonly Account[];
  /** Hash checks by header, so that requests with the same credentials share one. */
  readonly #checks = new Map<string, Promise<Caller | null>>();
  readonly #hashing = new Mutex();

  /** Throws IllegalArgumentException for an unknown option, or an unusable password or token. */
  constructor(auth: ApiAuth = {}) {
    // A misspelt `users` would otherwise leave the server open.
    checkOptionNames(auth, new Set(['users', 'tokens']), 'auth');
    this.#users = (auth.users ?? []).map(userAccount);
    this.#tokens = (auth.tokens ?? []).map(tokenAccount);
  }

  /** True if there are no users and no tokens. */
  get isOpen(): boolean {
    return this.#users.length === 0 && this.#tokens.length === 0;
  }

  /**
   * Returns the caller of an Authorization header, or null for missing or wrong credentials. Throws
   * RegionTooBusyException while too many password hashes wait to be checked.
   */
  async authenticate(header: string | undefined): Promise<Caller | null> {
    if (this.isOpen) return ANONYMOUS;
    const [, scheme, secret] = AUTHORIZATION.exec(header ?? '') ?? [];
    if (scheme === undefined || secret === undefined) return null;
    if (scheme.toLowerCase() === 'bearer') {
      const digest = digestOf(secret);
      return this.#tokens.find((account) => hasDigest(account, digest))?.caller ?? null;
    }
    const text = Buffer.from(secret, 'base64').toString('utf8');
    const colon = text.indexOf(':');
    if (colon < 0) return null;
    const [name, password] = [text.slice(0, colon), text.slice(colon + 1)];
    const account = this.#users.find(({ caller }) => caller.name === name);
    const digest = digestOf(password);
    if (account !== undefined && hasDigest(account, digest)) return account.caller;
    return this.#checks.get(secret) ?? this.#checkHash(secret, account, password);
  }

  /** Checks run one at a time: they share the thread pool with the store's file I/O. */
  async #checkHash(
    secret: string,
    account: Account | undefined,
    password: string,
  ): Promise<Caller | null> {
    // An unknown name costs the same time, so that timing does not reveal which names exist.
    const hash = account?.hash ?? this.#users.find((user) => user.hash !== null)?.hash ?? null;
    if (hash === null) return null;
    if (this.#checks.size >= HASH_CHECKS_WAITING_MAX) {
      throw new RegionTooBusyException(
        'cannot check the password: too many logins wait; try again',
      );
    }
    const check = this.#hashing
      .run(async () => {
        if (!(await matchesHash(password, hash)) || account?.hash !== hash) return null;
        account.digest = digestOf(password);
        return account.caller;
      })
      .finally(() => this.#checks.delete(secret));
    this.#checks.set(secret, check);
    return check;
  }
}

const hasDigest = (account: Account, digest: Uint8Array): boolean =>
  account.digest !== null && timingSafeEqual(account.digest, digest);

function tokenAccount({ name, token, admin }: ApiToken): Account {
  if (AUTHORIZATION.exec(`Bearer ${token}`)?.[2] === token)
    return { caller: { name, isAdmin: admin === true }, hash: null, digest: digestOf(token) };
  throw new IllegalArgumentException(
    `the token of ${name} could never sign in: use only ASCII letters, digits and + / = . _ ~ -`,
  );
}

function userAccount({ name, password, passwordHash, admin }: ApiUser): Account {
  const caller = { name, isAdmin: admin === true };
  if (typeof password === 'string' && passwordHash === undefined) {
    return { caller, hash: null, digest: digestOf(password) };
  }
  if (password !== undefined || typeof passwordHash !== 'string') {
    throw new IllegalArgumentException(`user ${name} needs either a password or a password hash`);
  }
  const hash = parsePasswordHash(passwordHash);
  if (hash !== null) return { caller, hash, digest: null };
  throw new IllegalArgumentException(
    `the password hash of user ${name} is malformed: make one with "cellar hash-password"`,
  );
}
