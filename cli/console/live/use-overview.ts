/** The live overview. All components share one stream, which is open only while one of them is shown in a visible tab. */
import { useEffect } from 'preact/hooks';
import type { Overview } from '../../../src/base/overview.ts';
import { ApiError, hasCode, unreachableError } from '../api/api-error.ts';
import { authorization, request } from '../api/client.ts';
import { isTabVisible, poll } from '../api/poll.ts';
import { Store, useStore } from '../store.ts';
import { EventParser } from './event-parser.ts';

const RECONNECT_MS = 1000;
/** A frozen or cut-off node leaves the stream open. */
const SILENCE_MS = 10_000;

export interface LiveOverview {
  /** `stale`: the stream has failed, and is being opened again. `denied`: the user may not read it. */
  readonly state: 'loading' | 'live' | 'stale' | 'denied';
  /** The last one received, which is current only in the state `live`. */
  readonly overview: Overview | undefined;
  /** Defined in the states `stale` and `denied`. */
  readonly error: ApiError | undefined;
}

const EMPTY: LiveOverview = { state: 'loading', overview: undefined, error: undefined };

const live = new Store(EMPTY);
let users = 0;
let stream: AbortController | undefined;

isTabVisible.subscribe(openOrClose);
authorization.subscribe(() => {
  close();
  live.set(EMPTY);
  // After a sign-out, the components are gone by then.
  setTimeout(openOrClose, RECONNECT_MS);
});

export function useOverview(): LiveOverview {
  useEffect(() => {
    users++;
    openOrClose();
    return () => {
      users--;
      // The next view may need the stream too.
      setTimeout(openOrClose, RECONNECT_MS);
    };
  }, []);
  return useStore(live);
}

function openOrClose(): void {
  if (users === 0 || !isTabVisible.value) return close();
  if (stream !== undefined) return;
  stream = new AbortController();
  const { signal } = stream;
  poll(() => follow(signal), RECONNECT_MS, signal);
}

function close(): void {
  stream?.abort();
  stream = undefined;
  if (live.value.state === 'live') live.set({ ...live.value, state: 'loading' });
}

/** Reads the stream until it fails or is closed. */
async function follow(closed: AbortSignal): Promise<void> {
  const attempt = new AbortController();
  const abort = (): void => attempt.abort();
  closed.addEventListener('abort', abort);
  let watchdog = setTimeout(abort, SILENCE_MS);
  let error = unreachableError();
  try {
    const { body } = await request('v1/overview/events', { signal: attempt.signal });
    const reader = body!.pipeThrough(new TextDecoderStream()).getReader();
    const parser = new EventParser();
    for (let chunk = await reader.read(); !chunk.done && !closed.aborted; chunk = await reader.read()) {
      clearTimeout(watchdog);
      watchdog = setTimeout(abort, SILENCE_MS);
      const data = parser.push(chunk.value).at(-1);
      if (data !== undefined) live.set({ state: 'live', overview: JSON.parse(data), error: undefined });
    }
  } catch (failure) {
    if (failure instanceof ApiError) error = failure;
  }
  clearTimeout(watchdog);
  closed.removeEventListener('abort', abort);
  abort();
  if (closed.aborted) return;
  if (hasCode(error, 'PERMISSION_DENIED')) live.set({ state: 'denied', overview: undefined, error });
  else live.set({ state: 'stale', overview: live.value.overview, error });
}
