/**
 * Remembers the outcomes of chores that the next process cannot see from the data.
 *
 *     setting                   value
 *     maintenance.labels        the time up to which labels were expired, in Unix milliseconds
 *     maintenance.failed/KEY    "TIME MESSAGE" of the chore's last failure
 */
import { put, remove, settingsUnder } from '../../../storage/manifest/index.ts';
import type { Edit, Manifest } from '../../../storage/manifest/index.ts';
import { WEEK_MS } from './plan.ts';

const LABELS = 'maintenance.labels';
const FAILED = 'maintenance.failed/';

export class ChoreLog {
  /** By the chore's key. It also has the failures that a full disk kept from being saved. */
  readonly failures: Map<string, { readonly atMs: number; readonly message: string }> = new Map();
  readonly #manifest: Manifest;

  constructor(manifest: Manifest) {
    this.#manifest = manifest;
    for (const [key, value] of settingsUnder(manifest, FAILED)) {
      const message = value.slice(value.indexOf(' ') + 1);
      this.failures.set(key, { atMs: Number.parseInt(value, 10), message });
    }
  }

  /** The time of the last saved sweep of labels; 0 if there was none. */
  get labelsMs(): number {
    return Number(this.#manifest.get('setting', LABELS)?.value ?? 0);
  }

  /** Saves the time of a sweep of labels. Throws as `Manifest#commit` does. */
  saveLabels(ms: number): Promise<void> {
    return this.#manifest.saveSetting(LABELS, String(ms));
  }

  /** Forgets the chore's failure, if it had one. Throws as `Manifest#commit` does. */
  async succeeded(key: string): Promise<void> {
    if (this.failures.delete(key)) await this.#manifest.saveSetting(FAILED + key, null);
  }

  /** Records a failure, and forgets old ones, whose regions may be gone. Never rejects. */
  async failed(key: string, atMs: number, message: string): Promise<void> {
    this.failures.set(key, { atMs, message });
    const old = [...this.failures].filter(([, failure]) => failure.atMs < atMs - WEEK_MS);
    for (const [name] of old) this.failures.delete(name);
    const edits: Edit[] = old.map(([name]) => remove('setting', FAILED + name));
    edits.push(put('setting', { name: FAILED + key, value: `${atMs} ${message}` }));
    await this.#manifest.commit(edits).catch(() => undefined);
  }
}
