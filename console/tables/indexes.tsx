/** The indexes that a program has declared on a table. */
import type { JSX } from 'preact';
import { partNamesOf, readIndexes } from '../../src/base/model/saved_types/indexes/definition.ts';
import type { TableJson } from '../../src/server/http/api/shapes.ts';
import { linkTo } from '../common/route.ts';
import { Card, List } from '../common/widgets.tsx';

export function Indexes({
  table,
  schema,
}: {
  table: string;
  schema: TableJson;
}): JSX.Element | null {
  const indexes = readIndexes(schema);
  if (indexes.length === 0) return null;
  return (
    <Card title="Indexes" aside="cellar index verifies, rebuilds and drops them">
      <List
        label="Indexes"
        items={indexes}
        columns={[
          {
            title: 'Index',
            class: 'mono',
            cell: ({ name, state }) =>
              state === 'ready' ? (
                <a href={linkTo('rows', { table, index: name })}>{name}</a>
              ) : (
                name
              ),
          },
          { title: 'Fields', class: 'wide', cell: (index) => partNamesOf(index).join(', ') },
          { title: 'Family', class: 'mono', cell: ({ family }) => family },
          { title: 'Unique', cell: ({ isUnique }) => (isUnique ? 'yes' : 'no') },
          { title: 'State', cell: ({ state }) => state },
        ]}
      />
    </Card>
  );
}
