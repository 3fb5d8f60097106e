/** The overview: health, durability, memory, live charts and slow requests. */
import type { JSX } from 'preact';
import type { StatusJson } from '../../src/server/http/api/shapes.ts';
import { Chart } from '../common/chart.tsx';
import { count, duration, plural, short, size, time, tsoMs } from '../common/format.ts';
import { Card, Facts, List } from '../common/widgets.tsx';
import type { Sample } from './samples.ts';

const DURABILITIES: Readonly<Record<string, string>> = {
  SKIP_WAL: 'Commits are not logged: a crash loses what was not flushed.',
  ASYNC_WAL: 'A commit reaches the disk shortly after its response.',
  SYNC_WAL: 'A commit survives a killed process, not a power cut.',
  FSYNC_WAL: 'A commit is on the disk before its response.',
};

interface Props {
  readonly status: StatusJson;
  readonly samples: readonly Sample[];
  readonly isOffline: boolean;
}

export function Overview({ status, samples, isOffline }: Props): JSX.Element {
  const { memory, requests } = status;
  const chart = (
    title: string,
    unit: string,
    lines: Record<string, keyof Sample>,
    format = short,
  ): JSX.Element => (
    <Card title={title} aside={unit}>
      <Chart
        label={`${title}, ${unit}: ${Object.entries(lines)
          .map(([name, key]) => `${name} ${format(samples.at(-1)?.[key] ?? 0)}`)
          .join(', ')}`}
        isLive
        format={format}
        timesMs={samples.map(({ timeMs }) => timeMs)}
        lines={Object.fromEntries(
          Object.entries(lines).map(([name, key]) => [
            name,
            samples.map((sample) => sample[key] ?? null),
          ]),
        )}
      />
    </Card>
  );
  return (
    <>
      <h1>Overview</h1>
      <div class="cards">
        <Store status={status} isOffline={isOffline} />
        <Durability status={status} />
        <Card title="Memory" aside={`process ${size(memory.resident_bytes)}`}>
          <Budget
            label="Memstores"
            used={memory.memstore_bytes}
            limit={memory.memstore_limit_bytes}
          />
          <Budget
            label="Block cache"
            used={memory.block_cache_bytes}
            limit={memory.block_cache_limit_bytes}
          />
        </Card>
        {chart('Requests', 'per second', { RPC: 'rpc', HTTP: 'http', Commits: 'commits' })}
        {chart('Latency', 'RPC and HTTP', { p50: 'p50Ms', p99: 'p99Ms' }, duration)}
        {chart('Flushes and compactions', 'finished', {
          Flushes: 'flushes',
          Compactions: 'compactions',
        })}
      </div>
      <Disk status={status} />
      {status.backup !== null && <Backups backup={status.backup} />}
      <Card title="Slow requests" aside={`${requests.slow_ms} ms or more, newest first`}>
        <List
          label="Slow requests"
          items={requests.slow}
          empty="No request has been slow."
          columns={[
            { title: 'Finished (UTC)', cell: (one) => time(one.finished_at) },
            { title: 'Took', class: 'number', cell: (one) => duration(one.duration_ms) },
            { title: 'Protocol', cell: (one) => one.protocol.toUpperCase() },
            { title: 'Table', cell: (one) => one.table },
            { title: 'Client', cell: (one) => one.client },
            { title: 'Operation', class: 'mono', cell: (one) => one.operation },
          ]}
        />
      </Card>
    </>
  );
}

function Store({ status, isOffline }: { status: StatusJson; isOffline: boolean }): JSX.Element {
  const { counters, transactions } = status;
  const state = status.writable ? 'accepts writes' : 'read-only';
  return (
    <Card title="Store" aside={isOffline ? 'state unknown' : state}>
      <p class="figure">
        {plural(status.tables, 'table')}, {plural(status.regions, 'region')}
      </p>
      <Facts
        facts={{
          Folder: status.data ?? 'none: in memory',
          Transactions: `${count(transactions.open)} open, ${count(transactions.prepared)} prepared`,
          Flushes: count(counters['flushes'] ?? 0),
          Compactions: `${count(counters['compactions'] ?? 0)} done, ${count(counters['compactions_waiting'] ?? 0)} waiting`,
        }}
      />
    </Card>
  );
}

function Durability({ status }: { status: StatusJson }): JSX.Element {
  if (status.data === null) {
    return (
      <Card title="Durability">
        <p class="figure">None</p>
        <p class="muted">A store in memory is gone when the process ends.</p>
      </Card>
    );
  }
  const isSynced = BigInt(status.durable_point) >= BigInt(status.read_point);
  return (
    <Card title="Durability">
      <p class="figure">{status.durability}</p>
      <p class="muted">{DURABILITIES[status.durability]}</p>
      <Facts
        facts={{
          'Log synced': isSynced
            ? 'every logged commit'
            : `up to ${time(tsoMs(status.durable_point))} UTC`,
          ...(status.backup === null ? { 'Automatic backups': 'off' } : {}),
        }}
      />
    </Card>
  );
}

function Disk({ status: { disk, now_ms: nowMs } }: { status: StatusJson }): JSX.Element {
  const cleanup = (ms: number | null): string =>
    ms === null ? 'none planned' : ms <= nowMs ? 'due now' : time(ms);
  return (
    <Card title="Disk" aside={size(disk.reduce((sum, { bytes }) => sum + bytes, 0))}>
      <List
        label="Disk"
        items={disk.filter(({ bytes }) => bytes > 0)}
        empty="The store has no files."
        columns={[
          { title: 'Used by', cell: (one) => one.kind },
          { title: 'Size', class: 'number', cell: (one) => size(one.bytes) },
          { title: 'Held by', cell: (one) => one.held_by.join(', ') },
          { title: 'Next cleanup (UTC)', cell: (one) => cleanup(one.freed_ms) },
        ]}
      />
    </Card>
  );
}

function Backups({ backup }: { backup: NonNullable<StatusJson['backup']> }): JSX.Element {
  const { restorable_until_ms: untilMs, checked_ms: checkedMs, lag_ms: lagMs, warnings } = backup;
  return (
    <Card
      title="Backups"
      aside={warnings.length === 0 ? 'no warnings' : plural(warnings.length, 'warning')}
    >
      <p class="figure">
        {untilMs === null ? 'No backup to restore' : `Restorable up to ${time(untilMs)} UTC`}
      </p>
      <Facts
        facts={{
          Lag: lagMs === 0 ? 'none: every commit is backed up' : duration(lagMs),
          Folder: backup.to,
          Schedule: `every ${duration(backup.every_ms)}, kept for ${duration(backup.keep_ms)}`,
          'Last check': checkedMs === null ? 'none yet' : `${time(checkedMs)} UTC`,
        }}
      />
    </Card>
  );
}

function Budget({
  label,
  used,
  limit,
}: {
  label: string;
  used: number;
  limit: number;
}): JSX.Element {
  return (
    <label class="budget">
      <span>{label}</span>
      <span class="muted">
        {size(used)} of {size(limit)}
      </span>
      <progress value={used} max={Math.max(limit, 1)} />
    </label>
  );
}
