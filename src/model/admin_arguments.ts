/** Arguments of `Admin`, checked. Everything throws IllegalArgumentException. */
import type { RegionSwitch } from './api.ts';
import { IllegalArgumentException } from './errors.ts';

/** Returns the name if it is that of a switch. */
export function checkedSwitch(name: RegionSwitch): RegionSwitch {
  if (name !== 'split' && name !== 'merge' && name !== 'normalizer') {
    throw new IllegalArgumentException(
      `a switch is split, merge or normalizer, not '${String(name)}'`,
    );
  }
  return name;
}

/** Returns a test of whole names; without a pattern every name passes. */
export function patternOf(pattern: string | undefined): (name: string) => boolean {
  if (pattern === undefined) return () => true;
  try {
    const expression = new RegExp(`^(?:${pattern})$`);
    return (name) => expression.test(name);
  } catch (error) {
    throw new IllegalArgumentException(`pattern '${pattern}' is not a regular expression`, {
      cause: error,
    });
  }
}
