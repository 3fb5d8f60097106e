/**
 * The table of cases. `table` has settings of the table and of its families `f` (five versions) and
 * `g`; `before` is written first; `mutations` and `condition` are the write under test. By default
 * a case is processed, returns no cells and commits with FSYNC_WAL. Stored cells are in raw order.
 */
import { AHEAD, LONG_TTL } from './harness.ts';

export const put = (values, options) => ({ put: '', values, options });
export const remove = (spec) => ({ delete: '', spec });
export const increment = (amounts, options) => ({ increment: '', amounts, options });
export const append = (values, options) => ({ append: '', values, options });

const ttl = (more) => LONG_TTL + more;
const TWO = [put({ 'f:q': 1n }, { ts: 10 }), put({ 'f:q': 2n }, { ts: 20 })];
const [OLD, NEW] = ['f:q=#1@10', 'f:q=#2@20'];
/** Keys of the suite's rows with a column like `f:q` take 29 bytes. */
const limit = (valueBytes) => ({
  CONFIGURATION: { 'hbase.server.keyvalue.maxsize': `${29 + valueBytes}` },
});
const refused = (error, stored = []) => ({ error, durability: 'none', stored });
const BAD = refused('IllegalArgumentException');
const NOT_PROCESSED = { processed: false, durability: 'none', stored: [NEW, OLD] };
const X = put({ 'g:x': 'x' });

const one = (name, before, mutation, want, table) => ({
  name,
  before,
  mutations: [mutation],
  want,
  table,
});
const when = (name, condition, holds) => ({
  name: `condition: ${name}`,
  before: TWO,
  condition,
  mutations: [X],
  want: holds ? { stored: [NEW, OLD, 'g:x=x@now'] } : NOT_PROCESSED,
});

// prettier-ignore
export const CASES = [
  one('put', [], put({ 'g:a': 'x', 'f:b': 7n, 'f:': '' }), { stored: ['f:=@now', 'f:b=#7@now', 'g:a=x@now'] }),
  one('put with ts and ttl', [], put({ 'f:q': 'v' }, { ts: 5, ttl: ttl(1) }), { stored: ['f:q=v@5 ttl+1'] }),
  one("a listed cell's ts and ttl override the put's", [],
    put([{ family: 'f', qualifier: '\xff', value: 'a', ts: 6, ttl: ttl(2) }, { family: 'f', qualifier: 'q', value: 'b' }], { ts: 5, ttl: ttl(1) }),
    { stored: ['f:q=b@5 ttl+1', 'f:\\xFF=a@6 ttl+2'] }),
  one('of equal keys the last wins', [],
    put([{ family: 'f', qualifier: 'q', value: 'a' }, { family: 'f', qualifier: 'q', value: 'b' }]), { stored: ['f:q=b@now'] }),

  one('delete of the row', TWO, remove(undefined), { stored: ['f:=DeleteFamily@now', NEW, OLD, 'g:=DeleteFamily@now'] }),
  one('delete of the row up to ts', [], remove({ ts: 15 }), { stored: ['f:=DeleteFamily@15', 'g:=DeleteFamily@15'] }),
  one('markers of all kinds', [], remove({ families: ['g'], familyVersions: ['f'], columns: ['f:a'], versions: ['f:b'], ts: 9 }),
    { stored: ['f:=DeleteFamilyVersion@9', 'f:a=DeleteColumn@9', 'f:b=Delete@9', 'g:=DeleteFamily@9'] }),
  one('delete of the newest version', TWO, remove({ versions: ['f:q'] }), { stored: ['f:q=Delete@20', NEW, OLD] }),
  one('ts 2^63-1 means the newest version', TWO, remove({ versions: ['f:q'], ts: 2n ** 63n - 1n }), { stored: ['f:q=Delete@20', NEW, OLD] }),
  one('a column named three times loses both its versions', TWO, remove({ versions: ['f:q', 'f:q', 'f:q'] }),
    { stored: ['f:q=Delete@now', 'f:q=Delete@20', NEW, 'f:q=Delete@10', OLD] }),

  one('increment of an absent cell', [], increment({ 'f:q': -3 }), { returned: ['f:q=#-3'], stored: ['f:q=#-3@now'] }),
  one('increment', TWO, increment({ 'f:q': 5 }), { returned: ['f:q=#7'], stored: ['f:q=#7@now', NEW, OLD] }),
  one('increment wraps around', [put({ 'f:q': 2n ** 63n - 1n }, { ts: 1 })], increment({ 'f:q': 1 }),
    { returned: [`f:q=#${-(2n ** 63n)}`], stored: [`f:q=#${-(2n ** 63n)}@now`, `f:q=#${2n ** 63n - 1n}@1`] }),
  one('increment ignores a ts below the cell', TWO, increment({ 'f:q': 1 }, { ts: 5 }), { returned: ['f:q=#3'], stored: ['f:q=#3@now', NEW, OLD] }),
  one('increment ignores a ts above the cell', TWO, increment({ 'f:q': 1 }, { ts: 30 }), { returned: ['f:q=#3'], stored: ['f:q=#3@now', NEW, OLD] }),
  one('increment of an absent cell takes its ts', [], increment({ 'f:q': 1 }, { ts: 30 }), { returned: ['f:q=#1'], stored: ['f:q=#1@30'] }),
  one('increment stays above a cell ahead of the clock', [put({ 'f:q': 1n }, { ts: AHEAD })], increment({ 'f:q': 1, 'g:n': 1n }),
    { returned: ['f:q=#2', 'g:n=#1'], stored: ['f:q=#2@ahead+1', 'f:q=#1@ahead+0', 'g:n=#1@now'] }),
  one("increment keeps the cell's TTL", [put({ 'f:q': 1n }, { ts: 1, ttl: ttl(1) })], increment({ 'f:q': 1 }),
    { returned: ['f:q=#2'], stored: ['f:q=#2@now ttl+1', 'f:q=#1@1 ttl+1'] }),
  one("an increment's TTL replaces the cell's", [put({ 'f:q': 1n }, { ts: 1, ttl: ttl(1) })], increment({ 'f:q': 1 }, { ttl: ttl(2) }),
    { returned: ['f:q=#2'], stored: ['f:q=#2@now ttl+2', 'f:q=#1@1 ttl+1'] }),
  one('increment within a time range', TWO, increment({ 'f:q': 10 }, { timeRange: { min: 0, max: 15 } }),
    { returned: ['f:q=#11'], stored: ['f:q=#11@now', NEW, OLD] }),
  one('increment without results', [], increment({ 'f:q': 1 }, { returnResults: false }), { stored: ['f:q=#1@now'] }),
  one('increment as a list, with a binary qualifier', TWO,
    increment([{ family: 'f', qualifier: '\x00\xff', amount: 4, ttl: ttl(3) }, { family: 'f', qualifier: 'q', amount: 1n }]),
    { returned: ['f:\\x00\\xFF=#4', 'f:q=#3'], stored: ['f:\\x00\\xFF=#4@now ttl+3', 'f:q=#3@now', NEW, OLD] }),
  one('a column listed twice: both see the old value, the last wins', TWO,
    increment([{ family: 'f', qualifier: 'q', amount: 10 }, { family: 'f', qualifier: 'q', amount: 100 }]),
    { returned: ['f:q=#102', 'f:q=#12'], stored: ['f:q=#102@now', NEW, OLD] }),
  one('increment of a value that is no counter', [put({ 'f:q': 'abc' }, { ts: 1 })], increment({ 'f:a': 1, 'f:q': 1 }),
    refused('DoNotRetryIOException', ['f:q=abc@1'])),

  one('append keeps the TTL and ignores ts', [put({ 'f:q': 'ab' }, { ts: 10, ttl: ttl(1) })], append({ 'f:q': 'c', 'g:n': 'new' }, { ts: 5 }),
    { returned: ['f:q=abc', 'g:n=new'], stored: ['f:q=abc@now ttl+1', 'f:q=ab@10 ttl+1', 'g:n=new@5'] }),
  one('append as a list', [], append([{ family: 'f', qualifier: '\xfe', value: 'v' }]), { returned: ['f:\\xFE=v'], stored: ['f:\\xFE=v@now'] }),

  when('equal', { column: 'f:q', value: 2n }, true),
  when('unequal', { column: 'f:q', value: 1n }, false),
  when('the value is less than the stored one', { column: 'f:q', operator: 'LESS', value: 1n }, true),
  when('the value is not greater', { column: 'f:q', operator: 'GREATER', value: 1n }, false),
  when('within a time range', { column: 'f:q', value: 1n, timeRange: { min: 0, max: 15 } }, true),
  when('absent', { column: 'f:z', value: null }, true),
  when('not absent', { column: 'f:q', value: null }, false),
  when('no value differs from an absent one', { column: 'f:z', operator: 'NOT_EQUAL', value: 'v' }, false),
  when('a filter that passes', { filter: "QualifierFilter(=, 'binary:q')" }, true),
  when('a filter that does not', { filter: "QualifierFilter(=, 'binary:z')" }, false),
  { ...when('unknown family', { column: 'no:q', value: null }), want: refused('NoSuchColumnFamilyException', [NEW, OLD]) },
  { name: 'a conditional put stays above what the condition saw', before: [put({ 'f:q': 'a' }, { ts: AHEAD })],
    condition: { column: 'f:q', value: 'a' }, mutations: [X], want: { stored: ['f:q=a@ahead+0', 'g:x=x@ahead+0'] } },

  ...['SKIP_WAL', 'ASYNC_WAL', 'SYNC_WAL'].map((durability) =>
    one(`a put requests ${durability}`, [], put({ 'g:x': 'x' }, { durability }), { durability, stored: ['g:x=x@now'] })),
  one('an increment requests a durability', [], increment({ 'f:q': 1 }, { durability: 'ASYNC_WAL' }),
    { durability: 'ASYNC_WAL', returned: ['f:q=#1'], stored: ['f:q=#1@now'] }),
  one("the table's durability", [], X, { durability: 'SYNC_WAL', stored: ['g:x=x@now'] }, { DURABILITY: 'SYNC_WAL' }),
  one('the strongest family written', [], put({ 'f:q': 'v', 'g:x': 'x' }), { durability: 'SYNC_WAL', stored: ['f:q=v@now', 'g:x=x@now'] },
    { f: { DURABILITY: 'SKIP_WAL' }, g: { DURABILITY: 'SYNC_WAL' } }),
  { name: 'the strongest request wins', mutations: [put({ 'f:q': 'v' }, { durability: 'SKIP_WAL' }), put({ 'g:x': 'x' }, { durability: 'SYNC_WAL' })],
    want: { durability: 'SYNC_WAL', stored: ['f:q=v@now', 'g:x=x@now'] } },
  { name: 'a weak request does not weaken a mutation without one', mutations: [put({ 'f:q': 'v' }, { durability: 'SKIP_WAL' }), X],
    want: { stored: ['f:q=v@now', 'g:x=x@now'] } },

  one('a cell at the size limit; its TTL does not count', [],
    put([{ family: 'f', qualifier: 'q', value: 'abc', ttl: ttl(1) }, { family: 'g', qualifier: 'x', value: 'x' }]),
    { stored: ['f:q=abc@now ttl+1', 'g:x=x@now'] }, limit(3)),
  one('a put over the size limit', [], put({ 'g:x': 'x', 'f:q': 'abcd' }), refused('DoNotRetryIOException'), limit(3)),
  one('an increment over the size limit', [], increment({ 'f:q': 1 }), refused('DoNotRetryIOException'), limit(7)),
  one('an append whose result is over the size limit', [put({ 'f:q': 'ab' }, { ts: 1 })], append({ 'f:q': 'cd' }),
    refused('DoNotRetryIOException', ['f:q=ab@1']), limit(3)),
  ...[put({ 'g:x': 'x', 'no:q': 'v' }), remove({ families: ['no'] }), increment({ 'no:q': 1 }), append({ 'no:q': 'v' })].map((mutation) =>
    one(`${Object.keys(mutation)[0]} to an unknown family`, [], mutation, refused('NoSuchColumnFamilyException'))),
  one('a read-only table', [], X, refused('DoNotRetryIOException'), { READONLY: true }),
  one('a put without columns', [], put({}), BAD),
  one('a number as a value', [], put({ 'f:q': 1 }), BAD),
  one('a negative ts', [], put({ 'f:q': 'v' }, { ts: -1 }), BAD),
  one('a ttl of 0', [], append({ 'f:q': 'v' }, { ttl: 0 }), BAD),
  one('a misspelt option', [], put({ 'f:q': 'v' }, { tll: 1 }), BAD),
  one('an unknown durability', [], increment({ 'f:q': 1 }, { durability: 'FAST' }), BAD),
  one('a fraction as an amount', [], increment({ 'f:q': 0.5 }), BAD),
  one('an increment without columns', [], increment([]), BAD),
  one('familyVersions without ts', [], remove({ familyVersions: ['f'] }), BAD),
];
