/** A watch on the service of a virtual node, which records its events and the state that they add up to. */

import { latin1, latin1Bytes } from '../../src/base/bytes.ts';
import type { KvError } from '../../src/base/errors.ts';
import { FROM_FRAME } from '../../src/base/origin.ts';
import { isCollection } from '../../src/collections/collection.ts';
import type {
  StateEvent,
  Watch,
  WatchEvent,
  WatchOptions,
  WatchSink,
} from '../../src/features/notify/watch/events.ts';
import type { ServiceSession } from '../../src/service/session.ts';
import type { Cluster } from './cluster.ts';
import { hostOf, openSession } from './sessions.ts';
import { spelledIn } from './spelled-values.ts';

/** A key, or a prefix followed by `*`. */
export type Pattern = string;

export function covers(pattern: Pattern, key: string): boolean {
  return pattern.endsWith('*') ? key.startsWith(pattern.slice(0, -1)) : key === pattern;
}

/** The node must be running. */
export function sessionAt(cluster: Cluster, node: string): ServiceSession {
  return openSession(cluster.machine(node).node!.host!, FROM_FRAME, 'watcher:1');
}

/** Empty if the key is absent. A collection gives the value that it spells. */
export function valueText({ value }: Pick<StateEvent, 'value'>): string {
  if (value === undefined) return '';
  return isCollection(value) ? spelledIn(value) : latin1(value);
}

export class WatchRecorder implements WatchSink {
  /** The present keys. */
  readonly view = new Map<string, StateEvent>();
  readonly watch: Watch;
  isSynced = false;
  error: KvError | undefined;
  /** Sees each event after the view has. Returns false to pause the watch. */
  accepts: (event: WatchEvent) => boolean = () => true;
  readonly #events: WatchEvent[] = [];

  /** @throws KvError if the node refuses the watch. */
  constructor(session: ServiceSession, pattern: Pattern, options?: WatchOptions) {
    const target = pattern.endsWith('*')
      ? { prefix: latin1Bytes(pattern.slice(0, -1)) }
      : { key: latin1Bytes(pattern) };
    this.watch = hostOf(session).notify.watch(session, target, this, options);
  }

  onEvent(event: WatchEvent): boolean {
    this.#events.push(event);
    if (event.kind !== 'state') this.isSynced = event.kind === 'synced';
    if (event.kind === 'reset') this.view.clear();
    if (event.kind === 'state' && event.value === undefined) this.view.delete(latin1(event.key));
    else if (event.kind === 'state') this.view.set(latin1(event.key), event);
    return this.accepts(event);
  }

  onEnd(error: KvError): void {
    this.error = error;
  }

  /** The events since the last call: `reset`, `synced`, `key=value`, or `key absent`. */
  take(): string[] {
    return this.#events.splice(0).map((event) => {
      if (event.kind !== 'state') return event.kind;
      return latin1(event.key) + (event.value === undefined ? ' absent' : `=${valueText(event)}`);
    });
  }

  values(): Record<string, string> {
    return Object.fromEntries([...this.view].map(([key, event]) => [key, valueText(event)]));
  }
}
