/** The dialog with which an administrator creates a table. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { sendChange, tablePath } from '../common/api.ts';
import { linkTo, navigate } from '../common/route.ts';
import { Dialog, Field } from '../common/widgets.tsx';
import type { FormValues } from '../common/widgets.tsx';

/** The server refuses other names in HBase's words, and a URL cannot carry `.` or `..`. */
const TABLE_NAME = /^(?:[\p{Alphabetic}\p{Nd}_]+:)?(?![.-])[\p{Alphabetic}\p{Nd}_.-]+$/u;

export function CreateTable({ onCreated }: { onCreated: () => void }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button onClick={() => setOpen(true)}>Create a table</button>
      {isOpen && <CreateDialog onCreated={onCreated} onClose={() => setOpen(false)} />}
    </>
  );
}

function CreateDialog(props: { onCreated: () => void; onClose: () => void }): JSX.Element {
  const [count, setCount] = useState(1);
  const indexes = Array.from({ length: count }, (_, index) => index);
  const create = async (values: FormValues, signal: AbortSignal): Promise<void> => {
    const given = (name: string): string | undefined => values[name]!.trim() || undefined;
    const table = given('table') ?? '';
    if (!TABLE_NAME.test(table)) {
      throw new Error(
        `"${table}" is not a table name. Use letters, digits and _, and after the first also - and ., as in my_table.`,
      );
    }
    const families = indexes
      .map((i) => ({ name: given(`f${i}`), VERSIONS: given(`v${i}`), TTL: given(`t${i}`) }))
      .filter((family) => Object.values(family).some((value) => value !== undefined));
    if (families.some(({ name }) => name === undefined))
      throw new Error('Give each family a name, or empty its other fields.');
    const splits = (given('splits')?.split(',') ?? []).map((key) => key.trim());
    await sendChange(tablePath(table, '/create'), { families, splits }, signal);
    props.onCreated();
    navigate(linkTo('tables', { table: table.replace(/^default:/, '') }));
  };
  return (
    <Dialog title="Create a table" action="Create" isWide onSubmit={create} onClose={props.onClose}>
      <Field label="Name" name="table" hint="orders, or namespace:orders" required />
      {indexes.map((i) => (
        <div class="form-row" role="group" aria-label={`Family ${i + 1}`} key={i}>
          <Field label="Family" name={`f${i}`} hint="d" required={i === 0} />
          <Field label="Versions" name={`v${i}`} hint="1" />
          <Field label="Time to live" name={`t${i}`} hint="seconds, or 7 DAYS" />
        </div>
      ))}
      <button type="button" class="more" onClick={() => setCount(count + 1)}>
        Add a family
      </button>
      <Field label="Split keys" name="splits" hint="none; or g, p, \x80" />
    </Dialog>
  );
}
