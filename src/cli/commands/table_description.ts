/** Parses the words of `create` and `alter` that describe a table. */
import { fromStringBinary } from '../../base/cell/index.ts';
import { SPLIT_KEYS, TABLE_ATTRIBUTES, findAttribute } from '../../base/model/index.ts';
import type { FamilySpec, TableSpec } from '../../base/model/index.ts';
import { UsageError } from '../runtime/context.ts';
import { constantValue, isHash, parseProgram } from '../shell/ruby/index.ts';
import { hashObject } from '../shell/table_arguments.ts';

interface Description {
  name: string;
  families: (FamilySpec | string)[];
  [attribute: string]: unknown;
}

/**
 * `TABLE FAMILY…` with options after each family (`VERSIONS=3`, `VERSIONS=>3`), the table's own before the first family
 * or anywhere (`SPLITS=a,b`, `NUMREGIONS=4`), and whole hashes as in HBase's shell (`{NAME => 'f', VERSIONS => 3}`).
 */
export function parseDescription(table: string, words: readonly string[]): TableSpec {
  const spec: Description = { name: table, families: [] };
  let family: Record<string, unknown> | null = null;
  for (const word of words) {
    if (word.startsWith('{')) {
      family = familyOfHash(word);
      if ('NAME' in family) spec.families.push(family as FamilySpec);
      else Object.assign(spec, family);
      continue;
    }
    const option = /^([A-Za-z_][\w.$-]*)\s*=>?\s*([\s\S]*)$/.exec(word);
    if (option === null) {
      family = { name: word };
      spec.families.push(family as FamilySpec);
      continue;
    }
    const key = option[1]!;
    setOption(isTableOption(key, family) ? spec : family!, key, option[2]!);
  }
  return spec;
}

function isTableOption(key: string, family: Record<string, unknown> | null): boolean {
  if (family === null) return true;
  const upper = key.toUpperCase();
  return (
    SPLIT_KEYS.includes(upper) ||
    (upper !== 'DURABILITY' && findAttribute(TABLE_ATTRIBUTES, upper) !== undefined)
  );
}

/** `METADATA.key` and `CONFIGURATION.key` go into their groups; SPLITS is a list; an empty value takes an attribute away. */
function setOption(into: Record<string, unknown>, key: string, text: string): void {
  const group = /^(METADATA|CONFIGURATION)\.(.+)$/i.exec(key);
  if (group !== null) {
    const name = group[1]!.toUpperCase();
    into[name] = { ...(into[name] as object | undefined), [group[2]!]: text === '' ? null : text };
  } else if (key.toUpperCase() === 'SPLITS') {
    into['SPLITS'] = text.split(',').map((part) => fromStringBinary(part));
  } else {
    into[key] = text === '' ? null : text;
  }
}

function familyOfHash(word: string): Record<string, unknown> {
  const [hash, ...more] = parseProgram(word).map(constantValue);
  if (more.length > 0 || !isHash(hash)) {
    throw new UsageError(`'${word}' is not a description such as {NAME => 'f', VERSIONS => 3}`);
  }
  return hashObject(hash);
}
