/**
 * Password hashes: scrypt (RFC 7914) in the PHC string format, as Python's passlib writes it.
 *
 *     $scrypt$ln=<log2 of N>,r=<block size>,p=<parallelism>$<salt>$<key>
 *
 * Salt and key are base64 without padding. The password is hashed as UTF-8.
 */
import { scrypt, timingSafeEqual } from 'node:crypto';
import type { Random } from '../../io/index.ts';

export interface PasswordHash {
  readonly cost: { readonly N: number; readonly r: number; readonly p: number };
  readonly salt: Uint8Array;
  readonly key: Uint8Array;
}

const FORMAT =
  /^\$scrypt\$ln=([1-9]\d?),r=([1-9]\d?),p=([1-9]\d?)\$([A-Za-z0-9+/]+)\$([A-Za-z0-9+/]{22,})$/;
/** 32 MiB for each check. */
const COST = { N: 2 ** 15, r: 8, p: 3 };
const MEMORY_BYTES_MAX = 256 * 1024 * 1024;
const SALT_SIZE = 16;
const KEY_SIZE = 32;

/** Returns the text of a new hash, with a random salt. */
export async function hashPassword(password: string, random: Random): Promise<string> {
  const salt = random.bytes(SALT_SIZE);
  const key = await deriveKey(password, salt, KEY_SIZE, COST);
  const base64 = (bytes: Uint8Array): string =>
    Buffer.from(bytes).toString('base64').replace(/=+$/, '');
  return `$scrypt$ln=${Math.log2(COST.N)},r=${COST.r},p=${COST.p}$${base64(salt)}$${base64(key)}`;
}

/** Returns null if the text is not a hash, or if checking it would take more than 256 MiB. */
export function parsePasswordHash(text: string): PasswordHash | null {
  const [, ln, r, p, salt, key] = FORMAT.exec(text) ?? [];
  if (salt === undefined || key === undefined) return null;
  const cost = { N: 2 ** Number(ln), r: Number(r), p: Number(p) };
  if (128 * cost.N * cost.r > MEMORY_BYTES_MAX || Number(ln) >= 16 * cost.r) return null;
  return { cost, salt: Buffer.from(salt, 'base64'), key: Buffer.from(key, 'base64') };
}

/** Returns whether the hash is the password's. The work runs on Node's thread pool. */
export async function matchesHash(password: string, hash: PasswordHash): Promise<boolean> {
  const { cost, salt, key } = hash;
  return timingSafeEqual(await deriveKey(password, salt, key.length, cost), key);
}

function deriveKey(
  password: string,
  salt: Uint8Array,
  size: number,
  cost: PasswordHash['cost'],
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    scrypt(password, salt, size, { ...cost, maxmem: 2 * MEMORY_BYTES_MAX }, (error, key) =>
      error === null ? resolve(key) : reject(error),
    );
  });
}
