/** The pages of the manual and their code blocks. test/README.md has the conventions. */
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';

export const ROOT: string = path.resolve(import.meta.dirname, '../..');

export const pagesIn = (root: string): string[] => [
  'README.md',
  ...readdirSync(path.join(root, 'docs'))
    .filter((name) => name.endsWith('.md'))
    .map((name) => `docs/${name}`),
];

export const PAGES: readonly string[] = pagesIn(ROOT);

export const textOf = (file: string): string => readFileSync(path.resolve(ROOT, file), 'utf8');

export interface Block {
  readonly language: string;
  readonly code: string;
  /** The name under which the reader is told to save it. */
  readonly file: string | undefined;
  /** The script that runs it, if the page's runner does not. */
  readonly runBy: string | undefined;
  readonly isNotRun: boolean;
}

export function blocksOf(page: string): Block[] {
  const pattern = /(?:`([\w.]+\.\w+)`:\n\n)?(?:<!-- (.*) -->\n)?^```(\w*)\n([^]*?)^```/gm;
  return [...textOf(page).matchAll(pattern)].map(([, file, note = '', language, code]) => ({
    language: language!,
    code: code!,
    file,
    runBy: /^run by (\S+)/.exec(note)?.[1],
    isNotRun: note.startsWith('not run: '),
  }));
}
