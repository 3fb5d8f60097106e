/**
 * Readers that live on from read to read, one a region or store, as long as its memstores and files stay what they are. One
 * that waits in the middle of a read is replaced for those who come meanwhile.
 */
export interface KeptReader<Reader> {
  readonly reader: Reader;
  readonly layoutVersion: number;
  /** In the middle of a read. Set by whoever waits for it. */
  isBusy: boolean;
  /** False: it serves one read only, or has been replaced. */
  isKept: boolean;
}

export class KeptReaders<Key extends object, Reader extends { close(): void }> {
  readonly #known = new WeakMap<Key, KeptReader<Reader>>();
  readonly #make: (key: Key) => Reader;

  constructor(make: (key: Key) => Reader) {
    this.#make = make;
  }

  /** The reader of the layout as it is now. Behind each read: `done`. */
  of(key: Key, layoutVersion: number): KeptReader<Reader> {
    const known = this.#known.get(key);
    if (known?.layoutVersion === layoutVersion && !known.isBusy) return known;
    const made = { reader: this.#make(key), layoutVersion, isBusy: false, isKept: true };
    if (known !== undefined) letGo(known);
    this.#known.set(key, made);
    return made;
  }

  /** Closes a reader that served one read only, or was replaced meanwhile. */
  done(used: KeptReader<Reader>): void {
    if (!used.isKept) used.reader.close();
  }

  /** The layout has changed: lets go of the files that the reader holds. */
  forget(key: Key): void {
    const known = this.#known.get(key);
    this.#known.delete(key);
    if (known !== undefined) letGo(known);
  }
}

/** Closed now, or by whoever is in the middle of a read with it. */
function letGo(known: KeptReader<{ close(): void }>): void {
  known.isKept = false;
  if (!known.isBusy) known.reader.close();
}
