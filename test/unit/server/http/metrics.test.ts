import { expect, test } from 'vitest';
import { connect } from '../../../../src/client/index.ts';
import { renderMetrics } from '../../../../src/server/metrics/metric.ts';
import { requestMetrics } from '../../../../src/server/metrics/request_metrics.ts';
import { storeMetrics } from '../../../../src/server/metrics/store_metrics.ts';
import { RequestLog } from '../../../../src/server/metrics/request_log.ts';
import { STATUS } from '../fake_connection.ts';
import { FrameClient } from '../rpc/frame_client.ts';
import { serverWithTable } from '../../../support/security.ts';

test('values, labels and counter names', () => {
  const text = renderMetrics(storeMetrics({ ...STATUS, durability: 'a"b\\c\nd' }, 'ok'));
  expect(text).toContain('cellar_info{durability="a\\"b\\\\c\\nd"} 1\n');
  expect(text).toContain('# TYPE cellar_rows_read_total counter\ncellar_rows_read_total 7\n');
  expect(text).toContain('cellar_memstore_bytes 4096\n');
  // 468412345614336017 >> 18 = 1786851294000 (milliseconds).
  expect(text).toContain('cellar_read_point_seconds 1786851294\n');
  expect(text).toContain('cellar_writable 1\n');
  expect(renderMetrics(storeMetrics(STATUS, 'read-only'))).toContain('cellar_writable 0\n');
});

test('a counter of the store that also goes down is a gauge', () => {
  const status = { ...STATUS, counters: { row_cache_bytes: 5 } };
  const text = renderMetrics(storeMetrics(status, 'ok'));
  expect(text).toContain('# TYPE cellar_row_cache_bytes gauge\ncellar_row_cache_bytes 5\n');
});

test('a histogram is cumulative and in seconds', () => {
  const log = new RequestLog({ nowMs: () => 0, monotonicMs: () => 0 });
  for (const ms of [1, 3, 496]) log.count('rpc', ms, 'Get', ms === 3);
  const lines = renderMetrics(requestMetrics(log)).split('\n');
  const labels = 'protocol="rpc",operation="Get"';
  expect(lines).toEqual(
    expect.arrayContaining([
      `cellar_request_duration_seconds_bucket{${labels},le="0.0005"} 0`,
      `cellar_request_duration_seconds_bucket{${labels},le="0.001"} 1`,
      `cellar_request_duration_seconds_bucket{${labels},le="0.256"} 2`,
      `cellar_request_duration_seconds_bucket{${labels},le="+Inf"} 3`,
      `cellar_request_duration_seconds_sum{${labels}} 0.5`,
      `cellar_request_duration_seconds_count{${labels}} 3`,
      `cellar_request_failures_total{${labels}} 1`,
      `cellar_slow_requests_total{${labels}} 1`,
    ]),
  );
});

test("requests are labelled by operation, never by a client's text", async () => {
  const { addresses } = await serverWithTable({ port: 0 });
  await using remote = await connect(`hbase+rpc://${addresses.rpc}`);
  await remote.table('t').put('r', { 'f:q': 'v' });
  const client = await FrameClient.connect(addresses.rpc!, { service: 'ClientService' });
  await expect(client.fields('Invented')).rejects.toThrow('UnsupportedOperationException');
  client.close();
  await (await fetch(`${addresses.http}/api/tables/Invented`)).text();
  const text = await (await fetch(`${addresses.http}/metrics`)).text();
  expect(text).toContain('seconds_count{protocol="rpc",operation="put"} 1\n');
  expect(text).toContain('failures_total{protocol="rpc",operation="unknown"} 1\n');
  expect(text).toContain('failures_total{protocol="http",operation="GET /api/tables/:table"} 1\n');
  expect(text).not.toContain('Invented');
  expect(text).toContain('txn_commit_latency_seconds_count 0\n');
  expect(text).not.toMatch(/_ms[_ ]/);
});
