/**
 * A short wire form for the options of a get that only names columns: one string of the names,
 * separated by spaces. Typed tables read the same columns again and again, so client and server
 * both cache the conversion. Only transactions use this form.
 */
import { prepareColumns } from '../../base/model/read_spec.ts';
import type { ReadOptions, ReadSpec } from '../../base/model/index.ts';

const TEXT_LENGTH_MAX = 1024;
const TEXTS_KEPT = 64;
/** Printable ASCII without the space. */
const NAME = /^[!-~]+$/;

/** Returns the text of the columns of a read, or null if a name is not printable or there are too many. */
export function toColumnText({ families }: ReadSpec): string | null {
  const names: string[] = [];
  for (const { family, qualifiers } of families ?? []) {
    const own = qualifiers?.map((one) => Buffer.from(one).toString('latin1'));
    if (![family, ...(own ?? [])].every((name) => NAME.test(name))) return null;
    for (const name of own?.map((qualifier) => `${family}:${qualifier}`) ?? [family])
      names.push(name);
  }
  const text = names.join(' ');
  return text === '' || text.length > TEXT_LENGTH_MAX ? null : text;
}

/** The texts that one client has sent. */
export class ColumnTexts {
  readonly #options = new Map<string, ReadOptions>();

  /** Returns the options that the text stands for. A read checks them. */
  optionsOf(text: string): ReadOptions {
    let options = this.#options.get(text);
    if (options !== undefined) return options;
    options = { columns: prepareColumns(text.split(' ')) };
    if (this.#options.size >= TEXTS_KEPT) this.#options.clear();
    if (text.length <= TEXT_LENGTH_MAX) this.#options.set(text, options);
    return options;
  }
}
