/** Reads the generated tables of docs/bench.md, where the named benchmarks save their figures. */

export interface PageRow {
  /** The name in the markers of its block. */
  readonly block: string;
  /** The version of Cellar that was measured. */
  readonly cellar: string;
  readonly headings: readonly string[];
  readonly cells: readonly string[];
}

/** The sections from here on measure a server or several processes. */
const AFTER_EMBEDDED = '\n## Server\n';

const cellsOf = (line: string): string[] => line.slice(2, -2).split(' | ');

/** Returns the rows of all tables between markers. */
export function readRows(page: string): PageRow[] {
  const rows: PageRow[] = [];
  for (const [, block, text] of page.matchAll(/<!-- ([\w-]+): .*? -->([^]*?)<!-- \/\1 -->/g)) {
    let cellar = '';
    for (const paragraph of text!.trim().split('\n\n')) {
      cellar = /^Cellar (\S+), measured/.exec(paragraph)?.[1] ?? cellar;
      if (!paragraph.startsWith('| ')) continue;
      const [headings, , ...body] = paragraph.split('\n').map(cellsOf);
      for (const cells of body) rows.push({ block: block!, cellar, headings: headings!, cells });
    }
  }
  return rows;
}

/**
 * Counts the embedded rows that have a ratio, and those in which Cellar is ahead or behind. A row is
 * judged by its lowest ratio, as printed. Throws if the page lacks the section that ends these rows.
 */
export function countStandings(page: string): { all: number; ahead: number; behind: number } {
  const end = page.indexOf(AFTER_EMBEDDED);
  if (end < 0) throw new Error('cannot count the embedded rows: docs/bench.md lacks "## Server"');
  const lowest = readRows(page.slice(0, end)).flatMap(({ headings, cells }) => {
    const ratios = cells
      .filter((_, i) => headings[i]!.startsWith('ratio'))
      .map((cell) => Number(cell.replaceAll(',', '')))
      .filter(Number.isFinite);
    return ratios.length === 0 ? [] : Math.min(...ratios);
  });
  return {
    all: lowest.length,
    ahead: lowest.filter((ratio) => ratio > 1).length,
    behind: lowest.filter((ratio) => ratio < 1).length,
  };
}
