/** What the current scan looks at, and what it can rule out. */
import type { JSX } from 'preact';
import { tablePath, useApi } from '../common/api.ts';
import type { Query } from '../common/api.ts';
import { count, duration } from '../common/format.ts';
import { visibleKey } from '../common/keys.ts';
import { Card, Facts, List, Problem } from '../common/widgets.tsx';
import type { View } from './view.ts';

/** The parts of the library's ReadExplanation that are shown. */
interface Explanation {
  readonly elapsedMs: number;
  readonly waitedMs: number;
  readonly totals: Readonly<
    Record<`${'regions' | 'files'}${'Read' | 'RuledOut'}` | 'rowsReturned', number>
  > & {
    readonly cells: {
      readonly lookedAt: number;
      readonly returned: number;
      readonly markers: number;
      readonly hidden: Readonly<Record<string, number>>;
    };
  };
  readonly regions: readonly {
    readonly startKey: string;
    readonly families: readonly { readonly family: string; readonly sources: readonly Source[] }[];
  }[];
}

interface Source {
  readonly kind: string;
  readonly path: string | null;
  readonly cells: number;
  readonly ruledOut: string | null;
  readonly seeks: number;
  readonly steps: number;
  readonly blocks: { readonly data: { readonly fromCache: number; readonly fromDisk: number } };
}

export function Explain({ view, scan }: { view: View; scan: Query }): JSX.Element {
  const path = tablePath(view.table, '/explain', scan);
  const { data, error, isLoading } = useApi<{ explanation: Explanation }>(path, 0, view.version);
  return (
    <Card title="Explain" aside={isLoading ? 'Reading…' : 'the scan of this page, run again'}>
      <Problem error={error} />
      {data !== null && error === null && <Report {...data.explanation} />}
    </Card>
  );
}

function Report({ totals, regions, elapsedMs, waitedMs }: Explanation): JSX.Element {
  const { cells } = totals;
  const skipped = Object.entries({ ...cells.hidden, 'delete markers': cells.markers })
    .filter(([, number]) => number > 0)
    .map(
      ([reason, number]) => `${reason.replace(/[A-Z]/g, ' $&').toLowerCase()}: ${count(number)}`,
    );
  const sources = regions.flatMap(({ startKey, families }) =>
    families.flatMap(({ family, sources }) => sources.map((one) => ({ ...one, startKey, family }))),
  );
  return (
    <div class="explain">
      <Facts
        facts={{
          Time: `${duration(elapsedMs)}, ${duration(waitedMs)} of it for the disk`,
          Regions: `${count(totals.regionsRead)} read, ${count(totals.regionsRuledOut)} ruled out`,
          Files: `${count(totals.filesRead)} read, ${count(totals.filesRuledOut)} ruled out`,
          Rows: `${count(totals.rowsReturned)} returned`,
          Cells: `${count(cells.lookedAt)} examined, ${count(cells.returned)} returned`,
          Skipped: skipped.join(', ') || 'none',
        }}
      />
      <div>
        <List
          label="Sources"
          items={sources}
          empty="No region was read."
          columns={[
            {
              title: 'Region',
              class: 'mono',
              cell: (one) => visibleKey(one.startKey) || '(first)',
            },
            { title: 'Family', class: 'mono', cell: (one) => one.family },
            {
              title: 'Source',
              cell: (one) => (
                <span title={one.path ?? ''}>
                  {one.kind} {one.path?.split('/').at(-1)!.slice(-12)}
                </span>
              ),
            },
            {
              title: 'Outcome',
              cell: (one) => (one.ruledOut === null ? 'read' : `ruled out: ${one.ruledOut}`),
            },
            { title: 'Cells', class: 'number', cell: (one) => count(one.cells) },
            { title: 'Seeks', class: 'number', cell: (one) => count(one.seeks) },
            { title: 'Steps', class: 'number', cell: (one) => count(one.steps) },
            {
              title: 'Blocks (cache / disk)',
              class: 'number',
              cell: ({ blocks }) => `${blocks.data.fromCache} / ${blocks.data.fromDisk}`,
            },
          ]}
        />
      </div>
    </div>
  );
}
