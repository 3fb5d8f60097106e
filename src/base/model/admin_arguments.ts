/** Arguments of `Admin`, checked. Everything throws IllegalArgumentException. */
import type { RegionSwitch } from './admin_api.ts';
import { IllegalArgumentException } from './errors.ts';
import { checkOptionNames, requireObject, shown } from './values.ts';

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
export function patternOf(pattern: string | undefined, flags = ''): (name: string) => boolean {
  if (pattern === undefined) return () => true;
  try {
    const expression = new RegExp(`^(?:${pattern})$`, flags);
    return (name) => expression.test(name);
  } catch (error) {
    throw new IllegalArgumentException(`pattern '${pattern}' is not a regular expression`, {
      cause: error,
    });
  }
}

const MAINTAIN_TYPES = { dryRun: 'boolean', onProgress: 'function', isStopped: 'function' };

/** Throws IllegalArgumentException for an unknown option of `maintain`, or one of another type. */
export function checkMaintainOptions(options: object): void {
  requireObject(options, 'Options of maintain');
  checkOptionNames(options, new Set(Object.keys(MAINTAIN_TYPES)), 'maintain');
  for (const [name, type] of Object.entries(MAINTAIN_TYPES)) {
    const value: unknown = Reflect.get(options, name);
    if (value === undefined || typeof value === type) continue;
    throw new IllegalArgumentException(`${name} must be a ${type}, not ${shown(value)}`);
  }
}
