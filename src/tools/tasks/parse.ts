/**
 * Checks the members of tasks that came from outside, and returns them. The work itself checks most
 * options. All throw IllegalArgumentException.
 */
import { BACKUPS_CHECKS } from '../../base/calls/index.ts';
import {
  IllegalArgumentException,
  Mistakes,
  checkOptions,
  isTexts,
  requireText,
} from '../../base/model/index.ts';
import type { OptionRules } from '../../base/model/index.ts';

export type Members = Readonly<Record<string, unknown>>;

/** Checks `tables` and `options`, and passes the other members on. */
export function parseCommon(given: Members): object {
  const { tables = null } = given;
  if (tables !== null && !isTexts(tables)) {
    throw new IllegalArgumentException('tables must be a list of names, or null for all');
  }
  const options = given['options'] ?? {};
  if (typeof options !== 'object') throw new IllegalArgumentException('options must be an object');
  return { ...given, tables, options };
}

export function parseTable({ table }: Members): string {
  if (typeof table === 'string') return table;
  throw new IllegalArgumentException('table must be a name');
}

export function parseArchive({ keep = null, release }: Members): object {
  if (release !== undefined) requireText('release', release);
  if (keep === null || typeof keep === 'boolean') return { keep, release };
  throw new IllegalArgumentException('keep must be true, false or null');
}

export function parseDiff(given: Members): object {
  const { from, to = 'now', options = {} } = given;
  const table = parseTable(given);
  if (![from, to].every((at) => at === 'now' || typeof at === 'bigint' || at instanceof Date)) {
    throw new IllegalArgumentException("from and to must be TSOs, times or 'now'");
  }
  if (typeof options === 'object' && options !== null) return { table, from, to, options };
  throw new IllegalArgumentException('options must be an object');
}

export function parseRead(given: Members): object {
  const { get, scan, count, options } = given;
  const table = parseTable(given);
  if (get instanceof Uint8Array) return { table, get, options: options ?? {} };
  if (typeof scan === 'object' && scan !== null) return { table, scan };
  if (typeof count === 'object' && count !== null) return { table, count };
  throw new IllegalArgumentException('a read is a get of bytes, a scan or a count with options');
}

export function checkSnapshotName({ snapshot }: Members): void {
  if (typeof snapshot !== 'string') throw new IllegalArgumentException('snapshot must be a name');
}

/** Returns the parser of a task of `push` or `pull`, which refuses unknown options. */
export function parseWith(rules: OptionRules, required?: 'url'): (given: Members) => object {
  return ({ task, url, options = {} }) => {
    if (required !== undefined) requireText(required, url);
    checkOptions(options as object, rules, task as string);
    return { url, options };
  };
}

/** Returns the parser of a task that a method of `db.backups` sends. */
export function parseAs(operation: keyof typeof BACKUPS_CHECKS): (given: Members) => object {
  return (given) => {
    const { tables, options } = given;
    const args = [...(operation === 'export' ? [tables] : []), null, options ?? {}];
    BACKUPS_CHECKS[operation]!({ mistakes: Mistakes.IGNORED, operation }, args);
    return parseCommon(given);
  };
}
