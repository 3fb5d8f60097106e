/** Control records keep the texts that the releases wrote. */
import { expect, test } from 'vitest';
import {
  addsFiles,
  decodeControl,
  encodeControl,
  type Control,
} from '../../../../src/storage/wal/index.ts';

const RELEASED: [string, Control][] = [
  ['create namespace n', { kind: 'createNamespace', namespace: 'n' }],
  ['modify namespace n', { kind: 'modifyNamespace', namespace: 'n' }],
  ['drop namespace n', { kind: 'dropNamespace', namespace: 'n' }],
  ['create table n:t', { kind: 'createTable', table: 'n:t' }],
  ['alter table t', { kind: 'alterTable', table: 't' }],
  ['enable table t', { kind: 'enableTable', table: 't' }],
  ['disable table t', { kind: 'disableTable', table: 't' }],
  ['truncate table t', { kind: 'truncateTable', table: 't' }],
  ['truncate region of table t', { kind: 'truncateRegion', table: 't' }],
  ['drop table größe', { kind: 'dropTable', table: 'größe' }],
  ['bulk load t 3 files', { kind: 'bulkLoad', table: 't', count: '3' }],
  ['snapshot s', { kind: 'snapshot', snapshot: 's' }],
  ['clone snapshot s', { kind: 'cloneSnapshot', snapshot: 's' }],
  ['restore snapshot s', { kind: 'restoreSnapshot', snapshot: 's' }],
  ['restore as of 42', { kind: 'restoreBackup', asOf: '42' }],
  ['backup 20240101T000000350Z-800f', { kind: 'backup', id: '20240101T000000350Z-800f' }],
  ['capture', { kind: 'checkpoint' }],
  ['push', { kind: 'push' }],
  ['flush at close', { kind: 'flushAtClose' }],
  ['flush 12 regions', { kind: 'flushRegions', count: '12' }],
  ['purge 3 4 before 5', { kind: 'purge', tableId: '3', familyId: '4', ms: '5' }],
  ['flush t 0a 0b', { kind: 'flushForMerge', table: 't', left: '0a', right: '0b' }],
  ['flush at 0a', { kind: 'flush', table: 'at', region: '0a' }],
  ['compact t 0a $& {f} x', { kind: 'compact', table: 't', region: '0a', family: '$& {f} x' }],
];

test.each(RELEASED)('%s', (text, control) => {
  expect(Buffer.from(encodeControl(control)).toString()).toBe(text);
  expect(decodeControl(Buffer.from(text))).toEqual(control);
});

test.each(['', 'captured', 'rename table t', 'x drop table t'])('"%s" is unknown', (text) => {
  expect(decodeControl(Buffer.from(text))).toBeNull();
});

test('loads, clones and restores add files', () => {
  expect(RELEASED.filter(([, control]) => addsFiles(control)).map(([text]) => text)).toEqual([
    'bulk load t 3 files',
    'clone snapshot s',
    'restore snapshot s',
    'restore as of 42',
  ]);
});
