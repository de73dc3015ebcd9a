/** A watch that lists its target periodically. */
import { copyBytes, latin1 } from '../../base/bytes.js';
import { databaseOf } from '../../base/databases.js';
import { copyValue, withoutContents } from '../../collections/collection.js';
import { versionId } from '../../version/version.js';
import type { Backend, ServiceSession } from '../session.js';
import type { StateEvent, Watch, WatchEvent, WatchSink, WatchTarget } from './events.js';

const POLL_MS = 50;

export function poll(
  backend: Backend,
  session: ServiceSession,
  target: WatchTarget,
  sink: WatchSink,
  values: boolean,
): Watch {
  const known = new Map<string, StateEvent>();
  const queue: WatchEvent[] = [];
  let [isClosed, isPaused, isFirst] = [false, false, true];
  const read = (key: Uint8Array): Promise<StateEvent> =>
    backend.transactions.read(key, ({ value, expiryMs, version }) => ({
      kind: 'state',
      key,
      value: value && (values ? copyValue(value) : withoutContents(value)),
      expiryMs,
      version,
    }));
  const keys = async (): Promise<Uint8Array[]> => {
    if ('key' in target) return [target.key];
    const found = new Map([...known].map(([id, { key }]) => [id, key]));
    let cursor: Uint8Array | undefined;
    do {
      const page = await session.scan({ cursor, prefix: target.prefix, limit: 1000, values: false, r: 0 });
      for (const { key } of page.entries)
        if (databaseOf(key) === databaseOf(target.prefix)) found.set(latin1(key), copyBytes(key));
      cursor = page.cursor;
    } while (cursor !== undefined);
    return [...found.values()];
  };
  const list = async (): Promise<void> => {
    const states = await Promise.all((await keys()).map(read));
    if (isFirst) queue.push({ kind: 'reset' });
    for (const state of states) {
      const before = known.get(latin1(state.key))?.version;
      if (
        before === undefined ||
        versionId(before.time, before.node) !== versionId(state.version.time, state.version.node)
      )
        queue.push(state);
      known.set(latin1(state.key), state);
    }
    if (isFirst) queue.push({ kind: 'synced' });
    isFirst = false;
  };
  const round = async (): Promise<void> => {
    if (isClosed) return;
    // The next round repeats a listing that failed.
    if (queue.length === 0) await list().catch(() => {});
    while (!isClosed && !isPaused && queue.length > 0) isPaused = !sink.onEvent(queue.shift()!);
    if (!isClosed) backend.executor.clock.setTimer(POLL_MS, round);
  };
  backend.executor.clock.defer(round);
  return {
    resume() {
      isPaused = false;
    },
    close() {
      isClosed = true;
    },
  };
}
