/**
 * Pages keep what the scanner has found in a declared table, so that a typed read neither merges
 * sources nor parses cells. A *page* has the rows of a range of one store, each with the newest value
 * of each declared column (base/model/page_row.ts), and a vector for each column that a condition
 * has tested. Only the scanner and the point reader fill it, so HBase's rules stay with them.
 *
 * A page gives what the scanner would, because:
 * 1. Each edit of the store's memstore notes its row (row_notes.ts). A read first marks the rows whose
 *    commits it can see, and reads a marked row again before it uses it.
 * 2. A page serves no read point before the last commit that it was marked for, or that its store had
 *    when it was filled.
 * 3. It serves no time before its last read, and none after the first expiry of its cells.
 * 4. A new version of a store has no pages, unless its rows are known to be the same (`Pages#carry`).
 *
 * All of this is synchronous. Where it would have to wait, the ordinary read runs instead. With
 * `CELLAR_CHECKED`, page_check.ts compares each read from a page with the scanner.
 */
export { Pages } from './pages.ts';
export { PageScan, type ScanSteps } from './page_scan.ts';
export { countEntries, fundCount } from './entry_count.ts';
