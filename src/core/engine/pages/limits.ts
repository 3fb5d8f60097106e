/** The sizes of pages. Under `CELLAR_CHECKED` they are tiny, and the first read fills one. */
import { CHECKED } from '../../../io/index.ts';

/** A fill ends with so many rows, or at so many bytes. Patches may make a page larger. */
export const PAGE_ROWS: number = CHECKED ? 4 : 256;
export const PAGE_BYTES: number = 30 * 1024;
/** A scan goes from a page to the scanner and back in the time of about so many rows. */
export const PAGE_ROWS_MIN: number = CHECKED ? 1 : 16;
/** The scanner reads larger rows, for which a page would save little, and double their memory. */
export const ROW_BYTES_MAX = 1024;
/** A table with a lower limit on its rows may refuse one that fits a page. */
export const ROW_LIMIT_MIN: number = 256 * 1024;
/** Each row has two bytes for each column, also for an absent one. */
export const COLUMNS_MAX = 64;
/** A page with more marked rows costs less to fill again than to patch. */
export const MARKED_MAX: number = CHECKED ? 3 : 96;
/** A store that has been read less than this, as most of a test are, has no pages. */
export const READ_ROWS_MIN: number = CHECKED ? -Infinity : 4096;
/** A writer marks the rows of its notes once they take so many bytes. */
export const NOTES_BYTES: number = CHECKED ? 256 : 64 * 1024;
/** The hash table takes a page's rows at this get, so pages that are only scanned cost it nothing. */
export const INDEX_AT_GETS: number = CHECKED ? 2 : 16;
