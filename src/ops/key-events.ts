/**
 * The events of keyspace notifications, with Redis's names (`src/docs/notify.md`). An evaluation only lists its events, and only if its
 * caller asks. The caller passes them to the node's sink once the result is committed.
 */
import type { KeyState } from './key-view.ts';

/** By the letter of their class in `notify-keyspace-events`. */
export const EVENTS_BY_CLASS = {
  g: ['del', 'expire', 'persist', 'rename_from', 'rename_to', 'move_from', 'move_to', 'copy_to', 'restore'],
  $: ['set', 'setrange', 'incrby', 'incrbyfloat', 'append', 'setbit', 'pfadd'],
  l: ['lpush', 'rpush', 'lpop', 'rpop', 'linsert', 'lset', 'lrem', 'ltrim', 'sortstore'],
  s: ['sadd', 'srem', 'spop', 'sinterstore', 'sunionstore', 'sdiffstore'],
  h: ['hset', 'hincrby', 'hincrbyfloat', 'hdel', 'hexpire', 'hpersist', 'hexpired'],
  z: [
    'zadd',
    'zincr',
    'zrem',
    'zpopmin',
    'zpopmax',
    'zremrangebyrank',
    'zremrangebyscore',
    'zremrangebylex',
    'zrangestore',
    'zunionstore',
    'zinterstore',
    'zdiffstore',
    'georadiusstore',
    'geosearchstore',
  ],
  x: ['expired'],
  e: ['evicted'],
  t: [
    'xadd',
    'xtrim',
    'xdel',
    'xsetid',
    'xgroup-create',
    'xgroup-setid',
    'xgroup-destroy',
    'xgroup-createconsumer',
    'xgroup-delconsumer',
  ],
  n: ['new'],
} as const;

export type KeyEvent = (typeof EVENTS_BY_CLASS)[keyof typeof EVENTS_BY_CLASS][number];
/** The key is in Latin-1. */
export type EventOnKey = readonly [key: string, event: KeyEvent];

/** Whose subscribers get an event; by default, those of the whole cluster. */
export type Reach = 'cluster' | 'node';

/** Names events or messages that two nodes may publish, so that subscribers get them once. */
export interface PublicationId {
  readonly publication: string;
  /** The node that ran the transaction has not reported back, so its sender publishes them too. */
  readonly isRepeat: boolean;
}

/** A node has one only while notifications are on. All keys are stored keys. */
export interface EventSink {
  readonly enabled: readonly KeyEvent[];
  /**
   * @param events of committed changes.
   * @returns what the write's reply must wait for, so that the events of a later write cannot overtake these. It never rejects.
   */
  publish(events: readonly EventOnKey[], reach?: Reach, id?: PublicationId): Promise<unknown> | undefined;
  /** The channels that would carry these events. */
  addressesOf(
    events: readonly EventOnKey[],
  ): { readonly kind: 'channel' | 'shard'; readonly channel: string }[];
  /** A write of these keys may have committed without its events. */
  onLoss(keys: Iterable<string>): void;
}

const EVENTS: ReadonlySet<string> = new Set(Object.values(EVENTS_BY_CLASS).flat());

export function isKeyEvent(name: string): name is KeyEvent {
  return EVENTS.has(name);
}

/** The events of a write that replaces or removes a key's whole state. `own` are those of a write that leaves a value. */
export function eventsOfWrite(
  existed: boolean,
  exists: boolean,
  own: readonly KeyEvent[],
): readonly KeyEvent[] {
  if (!exists) return existed ? ['del'] : [];
  return existed ? own : ['new', ...own];
}

export function eventsOfChange(
  before: KeyState,
  after: KeyState,
  own: readonly KeyEvent[],
): readonly KeyEvent[] {
  return eventsOfWrite(before.value !== undefined, after.value !== undefined, own);
}

export function withExpiry(event: KeyEvent, setsExpiry: boolean): readonly KeyEvent[] {
  return setsExpiry ? [event, 'expire'] : [event];
}

export function onKey(key: string, events: readonly KeyEvent[]): EventOnKey[] {
  return events.map((event) => [key, event]);
}

/** About the memory of an {@link EventOnKey}. */
export function eventBytes(key: string): number {
  return 80 + key.length;
}
