/** A table's regions, as a map of the key space and as a list. */
import type { JSX } from 'preact';
import type { RegionJson } from '../../src/server/http/api/shapes.ts';
import { count, plural, size } from '../common/format.ts';
import { visibleKey } from '../common/keys.ts';
import { linkTo } from '../common/route.ts';
import { Card, List } from '../common/widgets.tsx';

/** With more regions than this, neighbours share a segment of the map. */
const SEGMENTS_MAX = 48;

const bytesOf = (region: RegionJson): number =>
  region.store_file_bytes + region.memstore_heap_bytes;
const requestsOf = (region: RegionJson): number => region.read_requests + region.write_requests;
const sum = (regions: readonly RegionJson[], read: (region: RegionJson) => number): number =>
  regions.reduce((total, region) => total + read(region), 0);

interface Props {
  readonly table: string;
  readonly regions: readonly RegionJson[];
}

export function Regions({ table, regions }: Props): JSX.Element {
  const startLink = ({ start_key: start, end_key: stop }: RegionJson): JSX.Element => (
    <a href={linkTo('rows', { table, start, stop })}>{visibleKey(start) || '(first)'}</a>
  );
  return (
    <Card
      title="Regions"
      aside={`${plural(regions.length, 'region')}, ${size(sum(regions, bytesOf))}`}
    >
      <RegionMap table={table} regions={regions} />
      <p class="muted">
        The key space from left to right. Width shows size; a stronger colour shows more requests.
      </p>
      <List
        label="Regions"
        items={regions}
        columns={[
          { title: 'Start key', class: 'mono', cell: startLink },
          { title: 'End key', class: 'mono', cell: (one) => visibleKey(one.end_key) || '(last)' },
          {
            title: 'Region',
            class: 'mono',
            cell: (one) => <span title={one.encoded_name}>{one.encoded_name.slice(0, 8)}</span>,
          },
          { title: 'Files', class: 'number', cell: (one) => count(one.store_files) },
          { title: 'In files', class: 'number', cell: (one) => size(one.store_file_bytes) },
          { title: 'In memstores', class: 'number', cell: (one) => size(one.memstore_heap_bytes) },
          {
            title: 'Cells',
            class: 'number',
            cell: (one) => count(one.store_file_cells + one.memstore_cells),
          },
          { title: 'Reads', class: 'number', cell: (one) => count(one.read_requests) },
          { title: 'Writes', class: 'number', cell: (one) => count(one.write_requests) },
        ]}
      />
    </Card>
  );
}

function RegionMap({ table, regions }: Props): JSX.Element {
  const step = Math.ceil(regions.length / SEGMENTS_MAX);
  const segments = Array.from({ length: Math.ceil(regions.length / step) }, (_, index) =>
    regions.slice(index * step, (index + 1) * step),
  );
  const busiest = Math.max(1, ...segments.map((segment) => sum(segment, requestsOf)));
  return (
    <div class="region-map" role="group" aria-label="Map of the key space">
      {segments.map((segment) => {
        const [start, stop] = [segment[0]!.start_key, segment.at(-1)!.end_key];
        const [bytes, requests] = [sum(segment, bytesOf), sum(segment, requestsOf)];
        const label = `${visibleKey(start) || '(first)'} to ${visibleKey(stop) || '(last)'}: ${size(bytes)}, ${plural(requests, 'request')}`;
        const style = { flexGrow: bytes + 1, '--heat': `${10 + (35 * requests) / busiest}%` };
        return (
          <a key={start} href={linkTo('rows', { table, start, stop })} style={style} title={label}>
            <span class="mono">{visibleKey(start) || '(first)'}</span>
            <span>{size(bytes)}</span>
          </a>
        );
      })}
    </div>
  );
}
