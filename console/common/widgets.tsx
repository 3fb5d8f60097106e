/** The building blocks that all pages share. */
import type { ComponentChildren, JSX } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { isSending } from './api.ts';
import { count } from './format.ts';

type Children = ComponentChildren;

export function Card(props: { title: string; aside?: Children; children: Children }): JSX.Element {
  return (
    <section class="card">
      <div class="card-head">
        <h2>{props.title}</h2>
        <div class="muted">{props.aside}</div>
      </div>
      {props.children}
    </section>
  );
}

export function Problem({ error }: { error: { message: string } | null }): JSX.Element | null {
  return error === null ? null : (
    <p class="problem" role="alert">
      {error.message}
    </p>
  );
}

export const Empty = ({ children }: { children: Children }): JSX.Element => (
  <p class="empty">{children}</p>
);

export function Facts({ facts }: { facts: Readonly<Record<string, Children>> }): JSX.Element {
  return (
    <dl class="facts">
      {Object.entries(facts).map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

export interface Column<T> {
  readonly title: string;
  readonly cell: (item: T) => Children;
  readonly class?: string;
}

const LIST_STEP = 100;

/** A table that scrolls sideways, also by keyboard, and shows a long list in steps. */
export function List<T>(props: {
  label: string;
  items: readonly T[];
  columns: readonly Column<T>[];
  empty?: string;
  /** Needed if rows have controls, so that the focus does not pass to another item. */
  keyOf?: (item: T) => string;
}): JSX.Element {
  const { label, items, columns } = props;
  const [shown, setShown] = useState(LIST_STEP);
  if (items.length === 0) return <Empty>{props.empty}</Empty>;
  return (
    <>
      <div class="scroll" role="group" aria-label={label} tabIndex={0}>
        <table aria-label={label}>
          <thead>
            <tr>
              {columns.map((column) => (
                <th scope="col" class={column.class}>
                  {column.title}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {items.slice(0, shown).map((item, index) => (
              <tr key={props.keyOf?.(item) ?? index}>
                {columns.map((column) => (
                  <td class={column.class}>{column.cell(item)}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {items.length > shown && (
        <button class="more" onClick={() => setShown(shown + LIST_STEP)}>
          Show more ({count(items.length - shown)} left)
        </button>
      )}
    </>
  );
}

/** A text input, or with `lines` a text area. It keeps what is typed until `value` changes. */
export function Field(props: {
  label: string;
  name: string;
  value?: string | undefined;
  hint?: string;
  class?: string;
  required?: boolean;
  lines?: number | undefined;
  /** The id of a datalist. */
  list?: string;
  onInput?: (value: string) => void;
  /** Called when the user leaves a changed field. */
  onChange?: (value: string) => void;
}): JSX.Element {
  const label = useRef<HTMLLabelElement>(null);
  const { value = '', lines } = props;
  useLayoutEffect(() => {
    const control = label.current!.control as HTMLInputElement;
    if (control.value !== value) control.value = value;
  }, [value, lines]);
  const common = {
    name: props.name,
    placeholder: props.hint,
    required: props.required,
    autocomplete: 'off',
    autocapitalize: 'off',
    spellcheck: false,
    onInput: (event: Event) => props.onInput?.((event.currentTarget as HTMLInputElement).value),
    onChange: (event: Event) => props.onChange?.((event.currentTarget as HTMLInputElement).value),
  } as const;
  return (
    <label ref={label} class={`field ${props.class ?? ''}`}>
      <span>{props.label}</span>
      {lines === undefined ? (
        <input {...common} list={props.list} />
      ) : (
        <textarea {...common} rows={lines} />
      )}
    </label>
  );
}

interface Options<T extends string> {
  readonly label: string;
  readonly value: T;
  readonly options: readonly T[];
  readonly onChange: (value: T) => void;
}

/** A choice whose label only assistive technology and the tooltip show. */
export function Select<T extends string>(
  props: Options<T> & { id?: string; class?: string; tabIndex?: number | undefined },
): JSX.Element {
  return (
    <select
      id={props.id}
      class={props.class}
      title={props.label}
      aria-label={props.label}
      tabIndex={props.tabIndex}
      value={props.value}
      onChange={(event) => props.onChange(event.currentTarget.value as T)}
    >
      {props.options.map((option) => (
        <option key={option} value={option}>
          {option}
        </option>
      ))}
    </select>
  );
}

export function Choice<T extends string>(props: Options<T>): JSX.Element {
  const id = useId();
  return (
    <span class="choice">
      <label for={id}>{props.label}</label>
      <Select {...props} id={id} />
    </span>
  );
}

export type FormValues = Readonly<Record<string, string>>;

export const valuesOf = (form: HTMLFormElement): FormValues =>
  Object.fromEntries(new FormData(form)) as FormValues;

/** Returns the values of a submitted form, and keeps the browser from sending it. */
export function submitted(event: Event): FormValues {
  event.preventDefault();
  return valuesOf(event.currentTarget as HTMLFormElement);
}

/**
 * A modal form. It closes when `onSubmit` resolves, and shows the error if that rejects. The signal
 * aborts when the user cancels or leaves.
 */
export function Dialog(props: {
  title: string;
  action: string;
  isWide?: boolean;
  onSubmit: (values: FormValues, signal: AbortSignal) => Promise<void>;
  onClose: () => void;
  children: Children;
}): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const [error, setError] = useState<Error | null>(null);
  const [isBusy, setBusy] = useState(false);
  const running = useRef<AbortController | null>(null);
  useLayoutEffect(() => {
    dialog.current!.showModal();
    return () => running.current?.abort();
  }, []);
  const close = (): void => dialog.current?.close();
  const cancel = (event: Event): void => {
    event.preventDefault();
    // The dialog stays to say that the cancellation came too late.
    const isTooLate = running.current !== null && isSending(running.current.signal);
    running.current?.abort();
    if (!isTooLate) close();
  };
  const submit = (event: Event): void => {
    const values = submitted(event);
    if (running.current !== null) return;
    running.current = new AbortController();
    setBusy(true);
    setError(null);
    void props
      .onSubmit(values, running.current.signal)
      .then(close, setError)
      .finally(() => {
        running.current = null;
        setBusy(false);
      });
  };
  return (
    <dialog
      ref={dialog}
      class={props.isWide === true ? 'roomy' : undefined}
      aria-label={props.title}
      aria-busy={isBusy}
      onCancel={cancel}
      onClose={props.onClose}
    >
      <form onSubmit={submit}>
        <h2>{props.title}</h2>
        {props.children}
        <Problem error={error} />
        <div class="actions">
          {isBusy && <span class="muted late">Waiting for the server…</span>}
          <button type="button" onClick={cancel}>
            Cancel
          </button>
          <button class="primary" aria-disabled={isBusy}>
            {props.action}
          </button>
        </div>
      </form>
    </dialog>
  );
}
