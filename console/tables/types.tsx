/** The column types that a table records, and the Flink table that follows from them. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import {
  ROW_KEY_NAME,
  TYPES_ATTRIBUTE,
  hasUnreadableTypes,
  readSavedTypes,
} from '../../src/base/model/saved_types/attribute.ts';
import { VALUE_TYPES } from '../../src/base/model/saved_types/values.ts';
import type { ValueType } from '../../src/base/model/saved_types/values.ts';
import type { RowsJson, TableJson } from '../../src/server/http/api/shapes.ts';
import { sendChange, tablePath, useApi } from '../common/api.ts';
import { visibleKey } from '../common/keys.ts';
import { Card, Field, List, Problem, Select, submitted } from '../common/widgets.tsx';
import { declaredTypeOf } from '../rows/fields.ts';
import { flinkTable } from './flink.ts';

const SAMPLE = { limit: 100, max_cells: 1000, max_value_bytes: 200 };

interface Props {
  readonly schema: TableJson;
  /** Null if the user may not change the types. */
  readonly onChanged: (() => void) | null;
}

export function Types({ schema, onChanged }: Props): JSX.Element {
  const [error, setError] = useState<Error | null>(null);
  const [added, setAdded] = useState<ValueType>('long');
  const [showsFlink, setShowsFlink] = useState(false);
  const saved = readSavedTypes(schema);
  const { columns, key } = saved;
  const set = async (name: string, type: ValueType | null): Promise<void> => {
    await sendChange(tablePath(schema.name, '/types'), { types: { [name]: type } });
    setError(null);
    onChanged!();
  };
  const add = (event: Event): void => {
    const form = event.currentTarget as HTMLFormElement;
    set(submitted(event)['name']!.trim(), added).then(() => form.reset(), setError);
  };
  const typeCell = ([name, type]: [string, ValueType]): JSX.Element | string =>
    declaredTypeOf(saved, name) !== undefined ? (
      `${declaredTypeOf(saved, name)} (declared)`
    ) : onChanged === null ? (
      type
    ) : (
      <TypeChoice name={name} type={type} onSave={(next) => set(name, next).catch(setError)} />
    );
  return (
    <Card title="Column types" aside="how cells are shown and entered">
      {hasUnreadableTypes(schema) && (
        <Problem error={{ message: `The attribute ${TYPES_ATTRIBUTE} cannot be read.` }} />
      )}
      {key !== null && (
        <p>
          The row key has the parts <code>{key.name}</code>.
        </p>
      )}
      <List
        label="Column types"
        items={[...columns]}
        keyOf={([name]) => name}
        empty="The table records no types."
        columns={[
          { title: 'Column or family', class: 'mono', cell: ([name]) => visibleKey(name) },
          { title: 'Type', class: 'wide', cell: typeCell },
        ]}
      />
      <Problem error={error} />
      {onChanged !== null && (
        <form class="form-row" onSubmit={add} aria-label="Set a type">
          <Field label="Column or family" name="name" hint={`f:q, f or ${ROW_KEY_NAME}`} required />
          <Select label="Type" value={added} options={VALUE_TYPES} onChange={setAdded} />
          <button>Set type</button>
        </form>
      )}
      <details onToggle={(event) => setShowsFlink(event.currentTarget.open)}>
        <summary>Flink CREATE TABLE</summary>
        {showsFlink && <Flink schema={schema} />}
      </details>
    </Card>
  );
}

/** An arrow key changes a closed list at once, so a choice is saved only when it is confirmed. */
function TypeChoice(props: {
  name: string;
  type: ValueType;
  onSave: (type: ValueType | null) => Promise<void>;
}): JSX.Element {
  const [chosen, setChosen] = useState<ValueType | 'none' | null>(null);
  const save = (event: Event): void => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    // The button vanishes, and with `none` so does its row.
    const list = form.querySelector('select')!;
    (chosen === 'none' ? form.closest('section')!.querySelector('input')! : list).focus();
    void props.onSave(chosen === 'none' ? null : chosen);
  };
  useEffect(() => setChosen(null), [props.type]);
  return (
    <form class="actions" onSubmit={save}>
      <Select
        label={`Type of ${props.name}`}
        value={chosen ?? props.type}
        options={[...VALUE_TYPES, 'none']}
        onChange={setChosen}
      />
      {chosen !== null && chosen !== props.type && <button>Save</button>}
    </form>
  );
}

function Flink({ schema }: { schema: TableJson }): JSX.Element {
  const { data, error } = useApi<RowsJson>(tablePath(schema.name, '/rows', SAMPLE));
  if (data === null) return <Problem error={error} />;
  const { sql, notes } = flinkTable(schema, data.rows, new URL(location.href));
  return (
    <div class="stack">
      {sql === null ? (
        <p>No column is known yet. Write a row, or set a column's type.</p>
      ) : (
        <pre class="code">{sql}</pre>
      )}
      {notes.map((note) => (
        <p key={note}>{note}</p>
      ))}
      <p class="muted">
        It has the columns with a type, and those of the first {SAMPLE.limit} rows. For a server
        with users, add <code>token</code>, or <code>username</code> and <code>password</code>.
      </p>
    </div>
  );
}
