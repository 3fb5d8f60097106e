/** Chooses the time as of which the rows are read: with a slider, or typed as a time or TSO. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { parseTime } from '../../src/base/model/times.ts';
import type { HistoryJson } from '../../src/server/http/api/shapes.ts';
import { tablePath, useApi } from '../common/api.ts';
import { time, tsoMs } from '../common/format.ts';
import { Field, submitted } from '../common/widgets.tsx';
import type { View } from './view.ts';

const STEPS = 200;
const REFRESH_MS = 5000;
const MARGIN_MS = 60_000;
/** A drag reads again when the slider has rested this long. */
const REST_MS = 120;

/** Returns the span of the slider. The oldest readable time moves on, so it starts a bit later. */
function spanOf(history: HistoryJson): [fromMs: number, toMs: number] {
  const oldestMs = tsoMs(history.oldest_readable_tso);
  const safeMs = oldestMs + Math.min(MARGIN_MS, (history.now_ms - oldestMs) / 4);
  return [Math.min(Math.max(safeMs, tsoMs(history.created_tso)), history.now_ms), history.now_ms];
}

export function AsOfSlider({ view }: { view: View }): JSX.Element {
  const { as_of: asOf = '' } = view.parameters;
  const { data } = useApi<HistoryJson>(tablePath(view.table, '/history'), REFRESH_MS, view.version);
  const [dragged, setDragged] = useState<string | null>(null);
  useEffect(() => {
    if (dragged === null) return undefined;
    if (dragged === asOf) return setDragged(null);
    const timer = setTimeout(() => view.change({ as_of: dragged }, true), REST_MS);
    return () => clearTimeout(timer);
  }, [dragged, view.parameters]);
  const [fromMs, toMs] = data === null ? [0, 0] : spanOf(data);
  const shown = dragged ?? asOf;
  const at = parseTime(shown, toMs, 'utc');
  const shownMs = typeof at === 'bigint' ? tsoMs(String(at)) : Number(at ?? NaN);
  const step = Number.isNaN(shownMs)
    ? STEPS
    : Math.min(STEPS - 1, Math.round((STEPS * (shownMs - fromMs)) / (toMs - fromMs)));
  const slide = (to: number): void =>
    setDragged(to === STEPS ? '' : new Date(fromMs + ((toMs - fromMs) * to) / STEPS).toISOString());
  const apply = (text: string): void => view.change({ as_of: text.trim().replace(/^now$/, '') });
  const submit = (event: Event): void => apply(submitted(event)['as_of']!);
  return (
    <form class={`as-of ${asOf === '' ? '' : 'past'}`} onSubmit={submit} aria-label="Time travel">
      <Field
        label="As of"
        name="as_of"
        value={shown}
        hint="now, -5m, a UTC time or a TSO"
        onChange={apply}
      />
      <span class="muted">{data !== null && `from ${time(fromMs).slice(0, 19)} UTC`}</span>
      <input
        type="range"
        aria-label="Read as of an earlier time"
        aria-valuetext={shown || 'now'}
        max={STEPS}
        value={step}
        disabled={toMs === fromMs}
        onInput={(event) => slide(event.currentTarget.valueAsNumber)}
      />
      <button type="button" aria-disabled={asOf === ''} onClick={() => view.change({ as_of: '' })}>
        Now
      </button>
    </form>
  );
}
