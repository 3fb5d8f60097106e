// Reads the promises of docs/guarantees.md, with the tests that each names.
import { readFileSync } from 'node:fs';

/** Every paragraph and list item below the first section's heading is a promise. */
export const PROMISES = readFileSync(
  new URL('../../../docs/guarantees.md', import.meta.url),
  'utf8',
)
  .split(/^## .*$/m)
  .slice(1)
  .flatMap((section) => section.trim().split(/\n\n|\n(?=- )/))
  .map((item) => ({
    text: item.replaceAll(/\s+/g, ' '),
    tests: [...item.matchAll(/"([^"]+)" in\s+`([^`]+)`/g)].map(([, title, file]) => ({
      title,
      file,
    })),
  }));

/** Returns the promises whose bold statement has these words. */
export const promisesWith = (words) =>
  PROMISES.filter(({ text }) => text.split('**')[1]?.includes(words));
