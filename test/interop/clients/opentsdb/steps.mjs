// Writes and queries time series through OpenTSDB: `node steps.mjs URL`.
import assert from 'node:assert/strict';

const START = 1_700_000_000;
const HOUR = 3600;
let passed = 0;

async function api(path, body) {
  const request = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
  const response = await fetch(`${process.argv[2]}/api/${path}`, request);
  const text = await response.text();
  assert.ok(response.ok, `${path}: ${response.status} ${text}`);
  return JSON.parse(text);
}

function same(actual, expected) {
  assert.deepEqual(actual, expected);
  passed++;
}

/** Returns the values of each series that the query yields. */
async function values(query, options = {}) {
  const queries = [{ metric: 'load', aggregator: 'sum', ...query }];
  const series = await api('query', { start: START, end: START + 3 * HOUR, queries, ...options });
  return series.map(({ dps }) => Object.values(dps));
}

const hosts = (type, filter, groupBy = false) => [{ type, tagk: 'host', filter, groupBy }];

// Points an hour apart lie in different rows.
for (const [host, base] of Object.entries({ a: 1, b: 10 })) {
  for (const hour of [0, 1, 2]) {
    const point = { metric: 'load', timestamp: START + hour * HOUR, value: base * (hour + 1) };
    const { success } = await api('put?summary&sync', { ...point, tags: { host } });
    same(success, 1);
  }
}
same(await values({}), [[11, 22, 33]]);
same(await values({ filters: hosts('literal_or', 'b') }), [[10, 20, 30]]);
same(await values({ filters: hosts('wildcard', '*', true) }), [
  [1, 2, 3],
  [10, 20, 30],
]);
// With explicit tags OpenTSDB sends a FuzzyRowFilter.
same(await values({ filters: hosts('literal_or', 'a'), explicitTags: true }), [[1, 2, 3]]);
same(await values({ filters: hosts('wildcard', '*'), explicitTags: true }), [[11, 22, 33]]);
same(await values({ downsample: '0all-max' }), [[33]]);
same(await api('suggest?type=tagv'), ['a', 'b']);
same((await api('search/lookup?m=load&useMeta=false')).totalResults, 2);
await api('annotation', { startTime: START, description: 'deployed' });
same((await api(`annotation?start_time=${START}`)).description, 'deployed');
await api('uid/rename', { tagv: 'b', name: 'c' });
same(await api('suggest?type=tagv'), ['a', 'c']);
console.log(`${passed} passed, 0 failed`);
