/** The `onHidden` option for clients, which send it as `{ listener }` and get its calls back. */
import { isBytes, shortLived } from '../../io/index.ts';
import type { HiddenPut } from '../../base/model/index.ts';
import type { HiddenReport } from '../../protocol/wire/extension/index.ts';

/** Replaces each such option within `value` by a function that adds to `reports`. */
export function listenForHidden(value: unknown, reports: HiddenReport[]): void {
  if (typeof value !== 'object' || value === null || isBytes(value)) return;
  const part = value as { onHidden?: { listener?: number } | ((put: HiddenPut) => void) };
  const listener = typeof part.onHidden === 'object' ? part.onHidden?.listener : undefined;
  if (listener !== undefined)
    part.onHidden = shortLived((put) => void reports.push([listener, put]));
  else for (const member of Object.values(value)) listenForHidden(member, reports);
}
