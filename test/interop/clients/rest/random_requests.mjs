// Seeded random REST requests for random.mjs. Family `f` keeps every version and `g` one; their
// cells have given timestamps. Family `n` has the counters and appends, which take the clock's.
import protobuf from 'protobufjs';

export const FORMATS = {
  json: 'application/json',
  xml: 'text/xml',
  protobuf: 'application/x-protobuf',
};
const BINARY = 'application/octet-stream';
const OPERATORS = ['LESS', 'LESS_OR_EQUAL', 'EQUAL', 'NOT_EQUAL', 'GREATER_OR_EQUAL', 'GREATER'];
const SCANNER_NUMBERS = {
  startRow: 1,
  endRow: 2,
  column: 3,
  batch: 4,
  startTime: 5,
  endTime: 6,
  maxVersions: 7,
  filter: 8,
};
const CELL_SET_NUMBERS = { Row: 1, key: 1, Cell: 2, column: 2, timestamp: 3, $: 4 };

const base64 = (text) => Buffer.from(text).toString('base64');
const encode = encodeURIComponent;

/** A message's strings are base64, but for `filter`. */
function toProtobuf(message, numbers) {
  const writer = protobuf.Writer.create();
  for (const [name, values] of Object.entries(message)) {
    for (const value of [values].flat()) {
      writer.uint32(numbers[name] * 8 + (typeof value === 'number' ? 0 : 2));
      if (typeof value === 'number') writer.int64(value);
      else if (typeof value === 'object') writer.bytes(toProtobuf(value, numbers));
      else writer.bytes(Buffer.from(value, name === 'filter' ? 'utf8' : 'base64'));
    }
  }
  return Buffer.from(writer.finish());
}

function toXml(name, message) {
  if (typeof message === 'string') return `<${name}>${message}</${name}>`;
  let [attributes, content] = ['', ''];
  for (const [key, value] of Object.entries(message)) {
    if (key === '$') content += value;
    else if (Array.isArray(value) || key === 'filter') {
      content += [value]
        .flat()
        .map((one) => toXml(key, one))
        .join('');
    } else attributes += ` ${key}="${value}"`;
  }
  return `<${name}${attributes}>${content}</${name}>`;
}

/** Returns `{ request(), next() }`: any request, and a read of an open scanner. */
export function randomSource(seed) {
  let state = Math.imul(seed, 0x9e3779b1) >>> 0;
  const int = (bound) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
  const pick = (...choices) => choices[int(choices.length)];
  const list = (max, make) => Array.from({ length: 1 + int(max) }, make);
  const some = (members) => Object.fromEntries(Object.entries(members).filter(() => int(3) === 0));
  const query = (members) => `?${new URLSearchParams(members)}`;

  // Timestamps drift upwards, so that old delete markers do not hide every put.
  let now = 10;
  const ts = () => now - int(8);
  const row = () => pick('a', 'ab', 'abc', 'b', 'b c', 'b,d', 'c/d', 'é', 'z');
  const prefix = () => pick('', 'a', 'ab', 'b', 'x');
  const qualifier = () => pick('p', 'q', 'qq', 'r:s');
  // No qualifier is empty: from such a cell, HBase's filters seek past a family's delete marker.
  const column = () => `${pick('f', 'f', 'g')}:${qualifier()}`;
  const selector = () => pick(column(), column(), 'f', 'g', 'n');
  const value = () => pick('v', 'w', 'value', '<&>', '');
  const accept = () => ({ accept: pick(...Object.values(FORMATS)) });
  const cell = (name, text, timestamp) => ({
    column: base64(name),
    ...(timestamp && { timestamp }),
    $: base64(text),
  });

  // Of a family and its columns, HBase's client keeps whichever was added last.
  function selectors(make = selector) {
    const names = list(2, make);
    return names.filter((name) => !name.includes(':') || !names.includes(name[0]));
  }

  function withBody(path, name, message) {
    const type = pick(...Object.values(FORMATS));
    const body = {
      [FORMATS.json]: () => JSON.stringify(message),
      [FORMATS.xml]: () => toXml(name, message),
      [FORMATS.protobuf]: () =>
        toProtobuf(message, name === 'Scanner' ? SCANNER_NUMBERS : CELL_SET_NUMBERS),
    }[type]();
    return {
      method: pick('PUT', 'POST'),
      path,
      headers: { 'content-type': type, accept: type },
      body,
    };
  }

  const write = (check, Cell) =>
    withBody(`/any${check}`, 'CellSet', { Row: [{ key: base64(row()), Cell }] });

  function comparison(text) {
    const type = pick(
      'BinaryComparator',
      'BinaryPrefixComparator',
      'SubstringComparator',
      'RegexStringComparator',
    );
    const isBinary = type.startsWith('Binary');
    const op = isBinary ? pick(...OPERATORS) : pick('EQUAL', 'NOT_EQUAL');
    return { op, comparator: { type, value: isBinary ? base64(text) : text } };
  }

  function jsonFilter(depth = 0) {
    const named = () => ({ family: base64('f'), qualifier: base64(qualifier()) });
    const text = () => pick('v', 'w', 'a');
    const single = () => ({
      ...named(),
      ...comparison(text()),
      ...some({ ifMissing: true, latestVersion: false }),
    });
    const makers = {
      KeyOnlyFilter: () => ({}),
      FirstKeyOnlyFilter: () => ({}),
      PrefixFilter: () => ({ value: base64(pick('a', 'b')) }),
      ColumnPrefixFilter: () => ({ value: base64(qualifier()) }),
      MultipleColumnPrefixFilter: () => ({ prefixes: [base64('p'), base64(pick('q', 'r'))] }),
      InclusiveStopFilter: () => ({ value: base64(row()) }),
      PageFilter: () => ({ value: String(1 + int(3)) }),
      ColumnCountGetFilter: () => ({ limit: 1 + int(2) }),
      ColumnPaginationFilter: () => ({ limit: 1 + int(2), offset: int(2) }),
      ColumnRangeFilter: () => ({
        minColumn: base64('p'),
        minColumnInclusive: int(2) === 0,
        maxColumn: base64('qq'),
        maxColumnInclusive: int(2) === 0,
      }),
      RowFilter: () => comparison(row()),
      FamilyFilter: () => comparison('g'),
      QualifierFilter: () => comparison(qualifier()),
      ValueFilter: () => comparison(text()),
      SingleColumnValueFilter: single,
      SingleColumnValueExcludeFilter: single,
      DependentColumnFilter: () => ({
        ...named(),
        ...comparison(text()),
        dropDependentColumn: int(2) === 0,
      }),
      TimestampsFilter: () => ({ timestamps: list(4, ts) }),
      RandomRowFilter: () => ({ chance: pick(-1, 2) }),
      MultiRowRangeFilter: () => ({
        ranges: [
          {
            startRow: base64('ab'),
            stopRow: base64(pick('b', 'z')),
            ...some({ startRowInclusive: false, stopRowInclusive: true }),
          },
        ],
      }),
      FuzzyRowFilter: () => ({ fuzzyKeys: [{ key: base64('?b'), mask: base64('\x01\x00') }] }),
      FilterList: () => ({
        op: pick('MUST_PASS_ALL', 'MUST_PASS_ONE'),
        filters: list(2, () => jsonFilter(1)),
      }),
      SkipFilter: () => ({ filters: [jsonFilter(1)] }),
      WhileMatchFilter: () => ({ filters: [jsonFilter(1)] }),
    };
    const type =
      depth === 0 ? pick(...Object.keys(makers)) : pick('ValueFilter', 'QualifierFilter');
    return { type, ...makers[type]() };
  }

  const textFilter = () =>
    pick(
      "ValueFilter(=,'substring:v')",
      "ColumnPrefixFilter('q')",
      'KeyOnlyFilter()',
      "QualifierFilter(<,'binary:q') OR ValueFilter(=,'binary:w')",
    );

  const put = () =>
    withBody('/any', 'CellSet', {
      Row: list(3, () => ({
        key: base64(row()),
        Cell: list(3, () => cell(column(), value(), ts())),
      })),
    });

  const makers = [
    put,
    put,
    put,
    () => ({
      method: 'PUT',
      path: `/${encode(row())}/${encode(column())}`,
      headers: { 'content-type': BINARY, 'x-timestamp': String(ts()) },
      body: value(),
    }),
    () => write('', [cell(pick('h:q', 'f'), 'v', ts())]),
    () => {
      const name = `f:${qualifier()}`;
      return write('?check=put', [
        cell(name, value(), ts()),
        cell(pick(name, name, 'f:p'), value()),
      ]);
    },
    () =>
      write('?check=delete', [
        ...[...new Set(selectors(() => pick(column(), 'g')))].map((name) => cell(name, '', ts())),
        cell(column(), value()),
      ]),
    () => write('?check=increment', [cell('n:count', pick('1', '-5', '9223372036854775807', 'x'))]),
    () => write(`?check=append&rr=${pick(true, false)}`, [cell('n:text', pick('a', 'bc'))]),
    () => ({
      method: 'DELETE',
      path: `/${encode(row())}/${pick([], selectors()).map(encode).join()}/${ts()}`,
    }),
    ...Array(3).fill(() => {
      const rows = pick(encode(row()), encode(row()), `a,${encode(row())}`, `${prefix()}*`);
      const columns = rows.endsWith('*') ? selectors() : pick([], selectors());
      const times = pick('', '', `/${ts()}`, `/${now - 9},${ts()}`);
      const headers = int(6) === 0 ? { accept: BINARY } : accept();
      return {
        path: `/${rows}/${columns.map(encode).join()}${times}${query(some({ v: 3 }))}`,
        headers,
      };
    }),
    () => {
      const rows = list(4, () => `&row=${encode(encode(row()))}`).join('');
      const columns = pick('', `/${selectors().join()}`);
      return {
        path: `/multiget${columns}${query(some({ v: 2, filter: textFilter() }))}${rows}`,
        headers: accept(),
      };
    },
    ...Array(2).fill(() => {
      const isReversed = int(5) === 0;
      const options = some({
        startrow: row(),
        endrow: row(),
        column: selector(),
        limit: 1 + int(4),
        maxversions: 3,
        batchsize: 2,
        starttime: now - 9,
        endtime: ts(),
        filter: textFilter(),
      });
      const path = `/${isReversed ? '' : prefix()}*${query({ ...options, reversed: isReversed })}`;
      return { path, headers: accept(), isFramed: true };
    }),
    ...Array(3).fill(() =>
      withBody('/scanner', 'Scanner', {
        ...some({
          startRow: base64(row()),
          endRow: base64(row()),
          column: selectors().map(base64),
          batch: 1 + int(5),
          startTime: now - 9,
          endTime: ts(),
          maxVersions: 1 + int(2),
        }),
        ...(int(4) > 0 && { filter: JSON.stringify(jsonFilter()) }),
      }),
    ),
  ];

  return {
    request() {
      if (int(10) === 0) now++;
      return pick(...makers)();
    },
    next: () => ({
      path: query(some({ n: 1 + int(2), c: 1 + int(6) })),
      headers: int(8) === 0 ? { accept: BINARY } : accept(),
    }),
  };
}
