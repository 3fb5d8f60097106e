/** Quotes the words of the commands that messages suggest. */

/** Returns a word in quotes if a shell would split or expand it. */
export function shellWord(word: string): string {
  if (process.platform === 'win32') return /^[\w.:/\\-]+$/.test(word) ? word : `"${word}"`;
  return /^[\w.:/@+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
