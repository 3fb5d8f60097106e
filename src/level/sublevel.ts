/** The behaviour that a database and its sublevels add to the classes of `abstract-level`. */
import { AbstractSublevel } from 'abstract-level';
import { trackClears } from './clear.ts';
import { copyAtTheCall } from './copying.ts';
import { noteTextEncodings } from './iterator.ts';
import { wrapMethod } from './methods.ts';

/** Overrides the inherited methods of a database's class, and gives it sublevels that do the same. */
export function adaptLevel(prototype: object): void {
  trackClears(prototype);
  copyAtTheCall(prototype);
  noteTextEncodings(prototype);
  wrapMethod(
    prototype,
    '_sublevel',
    () =>
      function (name, options) {
        return new CellarSublevel(this, name, options);
      },
  );
}

/** The declaration of this class omits the arguments that a subclass passes. */
const Sublevel = AbstractSublevel as unknown as new (...args: unknown[]) => object;

class CellarSublevel extends Sublevel {
  static {
    adaptLevel(this.prototype);
  }
}
