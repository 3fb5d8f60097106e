/** Checks the values of a codec by a validator that implements Standard Schema, version 1. */
import { IllegalArgumentException } from '../errors.ts';
import { shown } from '../values.ts';

/** The schema of a validator such as Zod, Valibot or ArkType, whose input has the type `T`. */
export interface StandardSchema<T = unknown> {
  readonly '~standard': {
    /** Returns an object that has `issues` if the value is refused. */
    readonly validate: (value: unknown) => object;
    readonly types?: { readonly input: T } | undefined;
  };
}

type Issue = { message: string; path?: readonly (PropertyKey | { key: PropertyKey })[] };
type Encode = (value: unknown) => Uint8Array;
const ISSUES_MAX = 5;

/** Returns `encode` with the check of the schema, if there is one. Both throw IllegalArgumentException. */
export function checking(
  name: string,
  encode: Encode,
  decode: (bytes: Uint8Array) => unknown,
  schema?: StandardSchema,
): Encode {
  if (schema === undefined) return encode;
  const standard = (schema as Partial<StandardSchema> | null)?.['~standard'];
  if (typeof standard?.validate !== 'function') {
    const text = `codecs.${name} takes a Standard Schema, such as Zod's, not ${shown(schema)}`;
    throw new IllegalArgumentException(text);
  }
  const issuesOf = (value: unknown): readonly Issue[] | undefined => {
    const result: { issues?: readonly Issue[] } = standard.validate(value);
    if (!('then' in result)) return result.issues;
    // Zod also returns a promise if one of its checks throws.
    Promise.resolve(result).catch(() => undefined);
    throw new IllegalArgumentException('the schema must be synchronous, and must not throw');
  };
  return (value) => {
    // Reads are not checked, so it checks what they will return: JSON makes text of a Date.
    const bytes = encode(value);
    const issues = issuesOf(decode(bytes));
    if (!issues) return bytes;
    const ofGiven = issuesOf(value);
    const texts = Array.from(ofGiven ?? issues, textOf);
    if (texts.length > ISSUES_MAX) texts.splice(ISSUES_MAX, Infinity, '…');
    const what = ofGiven ? 'the value' : `the value as ${name} would return it`;
    throw new IllegalArgumentException(`the schema refuses ${what}: ${texts.join('; ')}`);
  };
}

function textOf({ message, path = [] }: Issue): string {
  const keys = Array.from(path, (one) => String(typeof one === 'object' ? one.key : one));
  return keys.length === 0 ? message : `${keys.join('.')}: ${message}`;
}
