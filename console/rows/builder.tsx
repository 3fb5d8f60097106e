/** A dialog that builds a filter from conditions on columns, and shows the filter's text. */
import type { JSX } from 'preact';
import { useId } from 'preact/hooks';
import { findQualified } from '../../src/base/model/saved_types/attribute.ts';
import { VALUE_TYPES } from '../../src/base/model/saved_types/values.ts';
import type { ValueType } from '../../src/base/model/saved_types/values.ts';
import type { RowJson } from '../../src/server/http/api/shapes.ts';
import { Choice, Dialog, Field, Select } from '../common/widgets.tsx';
import { filterText, noteOn, operatorsOf, whereText } from './conditions.ts';
import type { Condition } from './conditions.ts';
import { columnsOf } from './grid.tsx';
import { declaredTypeOf } from './fields.ts';
import { columnOf, inputHint, typeOfValue } from './values.ts';
import type { View } from './view.ts';

export interface Draft {
  readonly match: 'all' | 'any';
  readonly conditions: readonly Condition[];
}

const BLANK: Condition = { column: '', type: 'text', operator: '=', value: '' };
export const EMPTY_DRAFT: Draft = { match: 'all', conditions: [BLANK] };

interface Props {
  readonly view: View;
  /** The rows on the page, which suggest columns and their types. */
  readonly rows: readonly RowJson[];
  readonly draft: Draft;
  readonly onDraft: (draft: Draft) => void;
  readonly onUse: (filter: string, tested: readonly string[]) => void;
  readonly onClose: () => void;
}

export function FilterBuilder({ view, rows, draft, onDraft, onUse, onClose }: Props): JSX.Element {
  const { match, conditions } = draft;
  const list = useId();
  const known = [...columnsOf(rows), ...[...view.types.keys()].filter((one) => one.includes(':'))];
  const set = (next: readonly Condition[]): void => onDraft({ match, conditions: next });
  // Only a `where` knows the defaults of a declaration.
  const isWhere = view.saved.isDeclared;
  const resolve = (word: string): string => {
    const found = findQualified(word, [...new Set(known)]);
    return found.length === 1 ? found[0]! : word;
  };
  const resolved = conditions.map((one) => ({ ...one, column: resolve(one.column) }));
  const build = (): string => (isWhere ? whereText(conditions) : filterText(resolved, match));
  const use = async (): Promise<void> =>
    onUse(build(), isWhere ? [] : resolved.map(({ column }) => column));
  return (
    <Dialog title="Build a filter" action="Use filter" isWide onSubmit={use} onClose={onClose}>
      <datalist id={list}>
        {[...new Set(known)].map((column) => (
          <option key={column} value={column} />
        ))}
      </datalist>
      {conditions.map((condition, index) => (
        <ConditionRow
          key={index}
          number={index + 1}
          condition={condition}
          list={list}
          isWhere={isWhere}
          typeOf={(column) => likelyType(view, rows, resolve(column))}
          onChange={(next) => set(conditions.with(index, next))}
          onRemove={conditions.length > 1 ? () => set(conditions.toSpliced(index, 1)) : null}
        />
      ))}
      <div class="title">
        <button type="button" onClick={() => set([...conditions, BLANK])}>
          Add a condition
        </button>
        {conditions.length > 1 && !isWhere && (
          <Choice
            label="Rows must satisfy"
            value={match}
            options={['all', 'any']}
            onChange={(next) => onDraft({ match: next, conditions })}
          />
        )}
      </div>
      <output class="code" aria-label="Filter text">
        {previewOf(conditions, build)}
      </output>
      <p class="muted">
        This replaces the scan's filter. A row that lacks a column does not satisfy its condition
        {isWhere && ', unless the default does'}.
      </p>
    </Dialog>
  );
}

function previewOf(conditions: readonly Condition[], build: () => string): string {
  if (conditions.some(({ column }) => column === '')) return 'Name a column for each condition.';
  try {
    return build();
  } catch (error) {
    return (error as RangeError).message;
  }
}

/** Returns the column's declared type or format, or else the type of its first cell on the page. */
function likelyType(view: View, rows: readonly RowJson[], column: string): ValueType {
  const declared = declaredTypeOf(view.saved, column);
  const format = declared === 'msgpack' ? 'json' : (declared ?? view.formatOf(column));
  if (format !== 'auto') return format;
  const cell = rows.flatMap(({ cells }) => cells).find((one) => columnOf(one) === column);
  return cell === undefined ? 'text' : typeOfValue(cell.value, format);
}

function ConditionRow(props: {
  number: number;
  condition: Condition;
  list: string;
  isWhere: boolean;
  typeOf: (column: string) => ValueType;
  onChange: (condition: Condition) => void;
  onRemove: (() => void) | null;
}): JSX.Element {
  const { column, type, operator, value } = props.condition;
  const change = (part: Partial<Condition>): void => {
    const next = { ...props.condition, ...part };
    const isOffered = operatorsOf(next.type, props.isWhere).includes(next.operator);
    props.onChange(isOffered ? next : { ...next, operator: '=' });
  };
  const note = props.isWhere && type !== 'text' ? null : noteOn(props.condition);
  return (
    <div class="form-row" role="group" aria-label={`Condition ${props.number}`}>
      <Field
        label="Column"
        name="column"
        value={column}
        hint={props.isWhere ? 'a field' : 'family:qualifier'}
        list={props.list}
        required
        onInput={(next) => change({ column: next, type: props.typeOf(next) })}
      />
      {!props.isWhere && (
        <Select
          label="Type"
          value={type}
          options={VALUE_TYPES}
          onChange={(next) => change({ type: next })}
        />
      )}
      <Select
        label="Operator"
        value={operator}
        options={operatorsOf(type, props.isWhere)}
        onChange={(next) => change({ operator: next })}
      />
      <Field
        label="Value"
        name="value"
        value={value}
        hint={inputHint(type)}
        onInput={(next) => change({ value: next })}
      />
      {props.onRemove !== null && (
        <button type="button" onClick={props.onRemove}>
          Remove
        </button>
      )}
      {note !== null && <p class="muted">{note}</p>}
    </div>
  );
}
