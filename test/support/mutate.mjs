// Applies a mutant to the text of its source file.
import { readFileSync } from 'node:fs';

export const readSource = (name) => readFileSync(new URL(`../../${name}`, import.meta.url), 'utf8');

/** Matches the text whatever the formatter made of its blanks. */
function pattern(text) {
  const tokens = text.split(/\s+/).filter((token) => token !== '');
  const escaped = tokens.map((token) => token.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'));
  return new RegExp(escaped.join('\\s+'), 'g');
}

/** Returns the file's text with the mutant. Throws unless `from` is there exactly once. */
export function mutated({ name, file, from, to }) {
  const text = readSource(file);
  const found = text.match(pattern(from))?.length ?? 0;
  if (found !== 1)
    throw new Error(`mutant '${name}': its text is ${found} times in ${file}, not once`);
  return text.replace(pattern(from), () => to);
}
