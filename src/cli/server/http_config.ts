/**
 * Checks the member `http` of the config file. No message quotes a value: it may be a password.
 *
 *     { "users": [{ "name": "root", "password_hash": "$scrypt$…", "admin": true }],
 *       "tokens": [{ "token": "…", "name": "job" }],
 *       "doris_status_codes": false, "tso_master_url": "http://host:16030" }
 */
import { IllegalArgumentException, closest } from '../../base/model/index.ts';
import { parsePasswordHash } from '../../server/index.ts';
import type { ApiOptions, ApiToken, ApiUser } from '../../server/index.ts';

interface Types {
  text: string;
  boolean: boolean;
  list: readonly unknown[];
}

type Shape = Readonly<Record<string, keyof Types>>;
type Members<S extends Shape> = { readonly [name in keyof S]?: Types[S[name]] };

const HTTP = {
  users: 'list',
  tokens: 'list',
  doris_status_codes: 'boolean',
  tso_master_url: 'text',
} as const;
const USER = { name: 'text', password: 'text', password_hash: 'text', admin: 'boolean' } as const;
const TOKEN = { name: 'text', token: 'text', admin: 'boolean' } as const;

const TYPES: Readonly<Record<keyof Types, readonly [string, (value: unknown) => boolean]>> = {
  text: ['a string', (value) => typeof value === 'string'],
  boolean: ['true or false', (value) => typeof value === 'boolean'],
  list: ['a list', Array.isArray],
};

/** Returns the options of the HTTP API. Throws IllegalArgumentException, naming the key. */
export function parseHttpConfig(http: unknown, path: string): ApiOptions {
  if (http === undefined) return {};
  const where = `${path}: http`;
  const members = checkMembers(http, HTTP, where);
  const { users = [], tokens = [], tso_master_url: master } = members;
  if (master !== undefined && /^[^/]*\/\/[^/]*@/.test(master)) {
    throw new IllegalArgumentException(
      `${where}.tso_master_url takes no user or password: the caller's are forwarded`,
    );
  }
  return {
    auth: {
      users: users.map((user, index) => parseUser(user, `${where}.users[${index}]`)),
      tokens: tokens.map((token, index) => parseToken(token, `${where}.tokens[${index}]`)),
    },
    dorisStatusCodes: members.doris_status_codes ?? false,
    ...(master === undefined ? {} : { tsoMasterUrl: master }),
  };
}

function parseUser(value: unknown, where: string): ApiUser {
  const { password_hash: passwordHash, ...user } = checkMembers(value, USER, where);
  const { name, password = '' } = user;
  if (name === undefined || (password === '') === (passwordHash === undefined)) {
    throw new IllegalArgumentException(
      `${where}: a user has a name and a password, or a name and a password_hash`,
    );
  }
  if (passwordHash === undefined) return { ...user, name };
  if (parsePasswordHash(passwordHash) !== null) return { ...user, name, passwordHash };
  throw new IllegalArgumentException(
    `${where}.password_hash is malformed: make one with "cellar hash-password"`,
  );
}

function parseToken(value: unknown, where: string): ApiToken {
  const { name, token = '', ...rest } = checkMembers(value, TOKEN, where);
  if (name !== undefined && token !== '') return { ...rest, name, token };
  throw new IllegalArgumentException(`${where}: a token has a name and a token`);
}

/** Returns the members that are not null. An unknown key is refused: it could turn a guard off. */
function checkMembers<S extends Shape>(value: unknown, shape: S, where: string): Members<S> {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new IllegalArgumentException(`${where} must be an object`);
  }
  const known = Object.keys(shape);
  const entries = Object.entries(value as Record<string, unknown>).filter(([key, member]) => {
    if (!known.includes(key)) {
      const hint = closest(key, known);
      const remedy = hint === null ? `its keys are ${known.join(', ')}` : `did you mean ${hint}?`;
      throw new IllegalArgumentException(`${where} has the unknown key ${key}; ${remedy}`);
    }
    if (member === null && shape[key] !== 'list') return false;
    const [expected, fits] = TYPES[shape[key]!];
    if (fits(member)) return true;
    throw new IllegalArgumentException(`${where}.${key} must be ${expected}`);
  });
  return Object.fromEntries(entries) as Members<S>;
}
