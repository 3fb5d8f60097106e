/** A table's store files, each with its range of commits on a common time axis. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { FileJson } from '../../src/server/http/api/shapes.ts';
import { sendChange, tablePath } from '../common/api.ts';
import { count, plural, size, time, tsoMs } from '../common/format.ts';
import { Card, List } from '../common/widgets.tsx';

interface Props {
  readonly table: string;
  readonly files: readonly FileJson[];
  /** Null if the user may not flush and compact. */
  readonly onChanged: (() => void) | null;
}

export function Files({ table, files, onChanged }: Props): JSX.Element {
  const [note, setNote] = useState('');
  const run = (route: string, name: string): void => {
    setNote(`The ${name} is running…`);
    sendChange(tablePath(table, route), {}).then(
      () => (setNote(`The ${name} has finished.`), onChanged!()),
      ({ message }: Error) => setNote(message),
    );
  };
  // A file from HBase, or one that a compaction has rewritten, may not know its first commit.
  const firstOf = (file: FileJson): number =>
    tsoMs(file.min_commit_tso) || tsoMs(file.max_commit_tso);
  const fromMs = files.reduce((least, file) => Math.min(least, firstOf(file) || least), Infinity);
  const toMs = files.reduce((most, file) => Math.max(most, tsoMs(file.max_commit_tso)), 0);
  const percent = (ms: number): number => Math.max(0, (100 * (ms - fromMs)) / (toMs - fromMs + 1));
  const bar = (file: FileJson): JSX.Element => {
    const [firstMs, lastMs] = [tsoMs(file.min_commit_tso), tsoMs(file.max_commit_tso)];
    const label = `${firstMs === 0 ? 'Up' : time(firstMs)} to ${time(lastMs)} UTC`;
    const style = { left: `${percent(firstMs)}%`, right: `${100 - percent(lastMs + 1)}%` };
    return (
      <span class="range" role="img" title={label} aria-label={label}>
        <span style={style} />
      </span>
    );
  };
  return (
    <Card title="Store files" aside={plural(files.length, 'file')}>
      {onChanged !== null && (
        <div class="title">
          <button onClick={() => run('/flush', 'flush')}>Flush</button>
          <button onClick={() => run('/compact', 'major compaction')}>Compact</button>
          <span role="status">{note}</span>
        </div>
      )}
      <List
        label="Store files"
        items={files}
        empty="There are no store files yet: all cells are in memstores."
        columns={[
          {
            title: 'File',
            class: 'mono',
            cell: (one) => <span title={one.path}>{one.path.split('/').at(-1)!.slice(-12)}</span>,
          },
          { title: 'Region', class: 'mono', cell: (one) => one.region.slice(0, 8) },
          { title: 'Family', class: 'mono', cell: (one) => one.family },
          { title: 'Kind', cell: (one) => one.kind },
          { title: 'Size', class: 'number', cell: (one) => size(one.size_bytes) },
          { title: 'Cells', class: 'number', cell: (one) => count(one.cells) },
          {
            title: 'COMMIT_TSO range',
            class: 'mono',
            cell: (one) => `${one.min_commit_tso} – ${one.max_commit_tso}`,
          },
          { title: 'Commits over time', class: 'wide', cell: bar },
        ]}
      />
    </Card>
  );
}
