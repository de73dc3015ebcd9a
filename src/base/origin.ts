/** What requests are counted by: what they do, and by which way they have come to the coordinator. */
export type Operation = 'get' | 'set' | 'delete' | 'atomic';

/** A place in {@link ORIGINS}. */
export type Origin = 0 | 1 | 2 | 3;

/** `node`: from another one for a client of its own, or from this one for itself. */
export const ORIGINS = ['frame', 'redis', 'http', 'node'] as const;

export const FROM_FRAME: Origin = 0;
export const FROM_REDIS: Origin = 1;
export const FROM_HTTP: Origin = 2;
export const FROM_NODE: Origin = 3;
