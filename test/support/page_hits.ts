/** Shows that a test's reads came from pages (src/core/engine/pages). */
import { afterAll, beforeAll, expect } from 'vitest';
import { Pages } from '../../src/core/engine/pages/index.ts';
import { CHECKED } from '../../src/io/index.ts';

let hits = 0;
const used = Reflect.get(Pages.prototype, 'used');
// A spy would keep each of millions of calls.
Pages.prototype.used = function (page) {
  hits++;
  used.call(this, page);
};

/** Returns the number of gets, and of pages of scans, that this process has served from pages. */
export const pageHits = () => hits;

/** Under CELLAR_CHECKED, fails the enclosing suite unless pages have served some of its reads. */
export function expectPagesIfChecked() {
  let before = 0;
  beforeAll(() => void (before = hits));
  afterAll(() => void (CHECKED && expect(hits, 'reads from pages').toBeGreaterThan(before)));
}
