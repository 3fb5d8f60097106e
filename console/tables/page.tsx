/** The list of tables, and one table's schema, column types, regions and store files. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { recordFamiliesOf } from '../../src/base/model/saved_types/indexes/definition.ts';
import { TYPES_ATTRIBUTE, hasUnreadableTypes } from '../../src/base/model/saved_types/attribute.ts';
import type {
  FileJson,
  RegionJson,
  SettingsJson,
  TableJson,
} from '../../src/server/http/api/shapes.ts';
import { tablePath, useApi } from '../common/api.ts';
import { visibleAttribute } from '../common/keys.ts';
import { linkTo, navigate } from '../common/route.ts';
import { Card, Facts, Field, List, Problem } from '../common/widgets.tsx';
import { CreateTable } from './create.tsx';
import { Files } from './files.tsx';
import { Indexes } from './indexes.tsx';
import { Regions } from './regions.tsx';
import { Types } from './types.tsx';

const REFRESH_MS = 5000;

interface Props {
  readonly table: string;
  readonly names: readonly string[];
  readonly isAdmin: boolean;
  readonly onCreated: () => void;
}

export function Tables({ table, names, isAdmin, onCreated }: Props): JSX.Element {
  const [search, setSearch] = useState('');
  const found = names.filter((name) => name.toLowerCase().includes(search.trim().toLowerCase()));
  const openBest = (event: Event): void => {
    event.preventDefault();
    const best = found.find((name) => name === search.trim()) ?? found[0];
    if (best !== undefined) navigate(linkTo('tables', { table: best }));
  };
  const created = (): void => {
    setSearch('');
    onCreated();
  };
  return (
    <div class="with-list">
      <div class="card table-picker">
        <form role="search" onSubmit={openBest}>
          <Field label="Find a table" name="search" value={search} onInput={setSearch} />
        </form>
        <nav class="table-list" aria-label="Tables">
          {found.map((name) => (
            <a
              key={name}
              href={linkTo('tables', { table: name })}
              aria-current={name === table ? 'true' : undefined}
            >
              {name}
            </a>
          ))}
          {found.length === 0 && <span class="muted">No table matches.</span>}
        </nav>
        {isAdmin && <CreateTable onCreated={created} />}
      </div>
      <Table key={table} table={table} isAdmin={isAdmin} />
    </div>
  );
}

function Table({ table, isAdmin }: { table: string; isAdmin: boolean }): JSX.Element {
  const schema = useApi<TableJson>(tablePath(table), REFRESH_MS);
  const regions = useApi<{ regions: RegionJson[] }>(tablePath(table, '/regions'), REFRESH_MS);
  const files = useApi<{ files: FileJson[] }>(tablePath(table, '/files'), REFRESH_MS);
  const changed = (): void => [regions, files].forEach(({ reload }) => reload());
  return (
    <div class="stack">
      <div class="title">
        <h1>{table}</h1>
        {schema.data?.enabled === false && <span class="badge bad">Disabled</span>}
        <a class="button push" href={linkTo('rows', { table })}>
          Browse rows
        </a>
      </div>
      <Problem error={schema.error ?? regions.error ?? files.error} />
      {schema.data !== null && <Families schema={schema.data} />}
      {schema.data !== null && (
        <Types schema={schema.data} onChanged={isAdmin ? schema.reload : null} />
      )}
      {schema.data !== null && <Indexes table={table} schema={schema.data} />}
      {regions.data !== null && <Regions table={table} regions={regions.data.regions} />}
      {files.data !== null && (
        <Files table={table} files={files.data.files} onChanged={isAdmin ? changed : null} />
      )}
    </div>
  );
}

const settingsOf = (holder: SettingsJson): Record<string, string> =>
  Object.fromEntries(
    Object.entries({ ...holder.attributes, ...holder.configuration }).map(([name, text]) => [
      visibleAttribute(name),
      visibleAttribute(text),
    ]),
  );

function Families({ schema }: { schema: TableJson }): JSX.Element {
  const { [TYPES_ATTRIBUTE]: _types, ...others } = settingsOf(schema);
  // The types have a card of their own.
  const facts = hasUnreadableTypes(schema) ? settingsOf(schema) : others;
  const tags = (family: SettingsJson): JSX.Element[] =>
    Object.entries(settingsOf(family)).map(([name, value]) => (
      <span class="tag" key={name}>
        {name} = {value}
      </span>
    ));
  return (
    <Card title="Schema" aside="attributes that are not listed have HBase's defaults">
      <List
        label="Column families"
        items={recordFamiliesOf(schema)}
        columns={[
          { title: 'Family', class: 'mono', cell: (family) => family.name },
          {
            title: 'Attributes',
            class: 'wide',
            cell: (family) => (tags(family).length > 0 ? tags(family) : 'defaults'),
          },
        ]}
      />
      {Object.keys(facts).length > 0 && <Facts facts={facts} />}
    </Card>
  );
}
