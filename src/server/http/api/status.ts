/** `GET /api/status`: health, memory, counters, request latency and slow requests. */
import type { BackupStatus } from '../../../base/model/index.ts';
import { judgeHealth } from '../../metrics/health.ts';
import { REQUEST_BOUNDS_MS } from '../../metrics/request_log.ts';
import type { RequestLog } from '../../metrics/request_log.ts';
import { routeOf } from '../routes.ts';
import type { Caller } from '../../access/auth.ts';
import type { ApiDependencies } from './dependencies.ts';
import type { Router } from '../router.ts';
import type { StatusJson } from './shapes.ts';

const SLOW_SHOWN_MAX = 50;

/** Adds the route, and counts the requests of all API routes in `requests`. */
export function addStatusRoute(router: Router, deps: ApiDependencies, requests: RequestLog): void {
  const { clock } = deps.env;
  router.scope.addHook('onRequest', (request, reply, done) => {
    if (routeOf(request)?.isUncounted) return done();
    const startMs = clock.monotonicMs();
    const client = request.socket.remoteAddress ?? '';
    // Not Fastify's onResponse, which misses a request so slow that its client gave up.
    reply.raw.once('close', () => {
      const durationMs = clock.monotonicMs() - startMs;
      const route = `${request.method} ${request.routeOptions.url}`;
      if (!requests.count('http', durationMs, route, reply.statusCode >= 400)) return;
      const operation = `${request.method} ${request.url}`;
      const table = (request.params as { table?: string }).table ?? null;
      requests.addSlow({ protocol: 'http', operation, table, client, durationMs });
    });
    done();
  });
  router.addJson('GET /api/status', (_query, _request, caller) =>
    collectStatus(deps, requests, caller),
  );
}

const backupJson = (backup: BackupStatus): StatusJson['backup'] => ({
  to: backup.to,
  every_ms: backup.everyMs,
  keep_ms: backup.keepMs,
  restorable_tso: backup.restorableTso?.toString() ?? null,
  restorable_until_ms: backup.restorableUntilMs,
  lag_ms: backup.lagMs,
  checked_ms: backup.checkedMs,
  warnings: backup.warnings,
});

function collectStatus(deps: ApiDependencies, requests: RequestLog, caller: Caller): StatusJson {
  const { connection, authenticator } = deps;
  const { consoleView } = deps.options;
  const status = connection.status();
  const { transactions, counters } = status;
  const { commits, aborts } = connection.transactions.metrics;
  const health = judgeHealth(connection, status);
  return {
    caller: { name: authenticator.isOpen ? null : caller.name, admin: caller.isAdmin },
    now_ms: deps.env.clock.nowMs(),
    ...(consoleView === undefined ? {} : { console_view: consoleView }),
    problems: health.problems,
    writable: health.status !== 'read-only',
    data: status.data,
    durability: status.durability,
    read_point: String(status.readPoint),
    durable_point: String(status.durablePoint),
    tables: status.tables,
    regions: status.regions,
    log_bytes: status.logBytes,
    history_bytes: status.history.bytes,
    disk: status.disk.map(({ kind, bytes, heldBy, freedMs }) => ({
      kind,
      bytes,
      held_by: heldBy,
      freed_ms: freedMs,
    })),
    backup: status.backup === undefined ? null : backupJson(status.backup),
    memory: {
      memstore_bytes: status.memstoreHeapBytes,
      memstore_limit_bytes: status.memstoreLimitBytes,
      block_cache_bytes: counters['block_cache_bytes'] ?? 0,
      block_cache_limit_bytes: connection.service.settings.blockCacheBytes,
      resident_bytes: process.memoryUsage.rss(),
    },
    transactions: { open: transactions?.open ?? 0, prepared: transactions?.prepared ?? 0 },
    counters: { ...counters, txn_finished: [...aborts.values()].reduce((a, b) => a + b, commits) },
    requests: {
      rpc: requests.total('rpc'),
      http: requests.total('http'),
      latency_bounds_ms: REQUEST_BOUNDS_MS,
      latency_counts: [...requests.buckets],
      slow_ms: requests.slowMs,
      slow: requests.slow.slice(0, SLOW_SHOWN_MAX).map((request) => ({
        protocol: request.protocol,
        operation: request.operation,
        table: request.table,
        client: request.client,
        duration_ms: request.durationMs,
        finished_at: request.finishedMs,
      })),
    },
  };
}
