/**
 * Control records (`KIND_CONTROL`) order a change that logs no cells among the commits. The body is
 * UTF-8 text, given by `TEXTS`. The manifest decides whether the change happened: after a crash
 * the log may hold the record of one that was never acknowledged.
 */
import { KIND_CONTROL } from './format.ts';
import type { LogRecord } from './record.ts';

/**
 * On disk: these texts never change. Each `{field}` but the last is free of spaces. If two texts
 * fit a body, the earlier one holds.
 */
const TEXTS = {
  createNamespace: 'create namespace {namespace}',
  modifyNamespace: 'modify namespace {namespace}',
  dropNamespace: 'drop namespace {namespace}',
  createTable: 'create table {table}',
  alterTable: 'alter table {table}',
  enableTable: 'enable table {table}',
  disableTable: 'disable table {table}',
  truncateTable: 'truncate table {table}',
  truncateRegion: 'truncate region of table {table}',
  dropTable: 'drop table {table}',
  bulkLoad: 'bulk load {table} {count} files',
  snapshot: 'snapshot {snapshot}',
  cloneSnapshot: 'clone snapshot {snapshot}',
  restoreSnapshot: 'restore snapshot {snapshot}',
  restoreBackup: 'restore as of {asOf}',
  /** The closing record of a backup. */
  backup: 'backup {id}',
  /** The checkpoint of a full backup or a fork. */
  checkpoint: 'capture',
  push: 'push',
  /** A no-op record, which gives a leased pin or an idle feed a position in the log. */
  mark: 'mark',
  flushAtClose: 'flush at close',
  flushRegions: 'flush {count} regions',
  flushForMerge: 'flush {table} {left} {right}',
  flush: 'flush {table} {region}',
  compact: 'compact {table} {region} {family}',
  vacuum: 'vacuum {table}',
  /** The family's cells so far with a timestamp before `ms` are gone, and a restore leaves them out. */
  purge: 'purge {tableId} {familyId} before {ms}',
  /** The names of the tables whose rows have changed, or `ANY_TABLE`, separated by spaces. */
  repair: 'repair {tables}',
} as const;

export const ANY_TABLE = '*';

type ControlKind = keyof typeof TEXTS;

type FieldsOf<Text> = Text extends `${string}{${infer Field}}${infer Rest}`
  ? Field | FieldsOf<Rest>
  : never;

/** A control record: its kind, and a string for each field of its text. */
export type Control = {
  [Kind in ControlKind]: { readonly kind: Kind } & Readonly<
    Record<FieldsOf<(typeof TEXTS)[Kind]>, string>
  >;
}[ControlKind];

const FIELD = /\{(\w+)\}/g;
const LAST_FIELD = /\{(\w+)\}$/;

const PATTERNS = Object.entries(TEXTS).map(([kind, text]) => {
  const source = text.replace(LAST_FIELD, '(?<$1>.*)').replaceAll(FIELD, '(?<$1>[^ ]+)');
  return { kind, pattern: new RegExp(`^${source}$`, 's') };
});

/** Returns the body of a control record. */
export function encodeControl(control: Control): Uint8Array {
  const fields: Readonly<Record<string, string>> = control;
  const text = TEXTS[control.kind].replaceAll(FIELD, (_, name: string) => fields[name]!);
  return Buffer.from(text, 'utf8');
}

/** Returns the control record with this body, or null if this version writes none like it. */
export function decodeControl(body: Uint8Array): Control | null {
  const text = Buffer.from(body).toString('utf8');
  for (const { kind, pattern } of PATTERNS) {
    const match = pattern.exec(text);
    if (match !== null) return { kind, ...match.groups } as Control;
  }
  return null;
}

/** Returns the record's content if it is a known control record, otherwise null. */
export function controlOf(record: LogRecord): Control | null {
  return record.kind === KIND_CONTROL ? decodeControl(record.body) : null;
}

/** The kinds that only move, copy or mark cells. */
const NO_WRITES: readonly ControlKind[] = [
  'flush',
  'flushAtClose',
  'flushRegions',
  'flushForMerge',
  'compact',
  'backup',
  'checkpoint',
  'snapshot',
  'push',
  'mark',
];

/** Returns whether the record changes rows or schemas. */
export const isWrite = ({ kind }: Control): boolean => !NO_WRITES.includes(kind);

/** Returns whether the change may add or remove cells without a WAL edit: a gap in the feed. */
export const mayBeGap = (control: Control): boolean =>
  addsFiles(control) ||
  ['truncateTable', 'truncateRegion', 'dropTable', 'alterTable'].includes(control.kind);

/** Returns whether the change gave tables cells that are in files and not in the log. */
export function addsFiles({ kind }: Control): boolean {
  return (
    kind === 'bulkLoad' ||
    kind === 'cloneSnapshot' ||
    kind === 'restoreSnapshot' ||
    kind === 'restoreBackup'
  );
}
