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
export function checking(name: string, encode: Encode, schema?: StandardSchema): Encode {
  if (schema === undefined) return encode;
  const standard = (schema as Partial<StandardSchema> | null)?.['~standard'];
  if (typeof standard?.validate !== 'function') {
    const text = `codecs.${name} takes a Standard Schema, such as Zod's, not ${shown(schema)}`;
    throw new IllegalArgumentException(text);
  }
  return (value) => {
    // A validator may change the value, which is stored as it was given.
    const bytes = encode(value);
    const result: { issues?: readonly Issue[] } = standard.validate(value);
    if ('then' in result) {
      // Zod also returns a promise if one of its checks throws.
      Promise.resolve(result).catch(() => undefined);
      throw new IllegalArgumentException('the schema must be synchronous, and must not throw');
    }
    if (!result.issues) return bytes;
    const texts = Array.from(result.issues, textOf);
    if (texts.length > ISSUES_MAX) texts.splice(ISSUES_MAX, Infinity, '…');
    throw new IllegalArgumentException(`the schema refuses the value: ${texts.join('; ')}`);
  };
}

function textOf({ message, path = [] }: Issue): string {
  const keys = Array.from(path, (one) => String(typeof one === 'object' ? one.key : one));
  return keys.length === 0 ? message : `${keys.join('.')}: ${message}`;
}
