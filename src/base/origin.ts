/** The dimensions of request metrics: the kind of operation, and the protocol by which it reached the coordinator. */
export type Operation = 'get' | 'set' | 'delete' | 'atomic';

/** Of a client's request. `get` is any read, `atomic` any write but a plain set or delete, and `other` uses no data. */
export const REQUEST_KINDS = ['get', 'set', 'delete', 'atomic', 'other'] as const;
export type RequestKind = (typeof REQUEST_KINDS)[number];

/** An index into {@link ORIGINS}. */
export type Origin = 0 | 1 | 2 | 3;

/** `frame` is the native protocol. `node` covers requests forwarded by a peer and this node's internal requests. */
export const ORIGINS = ['frame', 'redis', 'http', 'node'] as const;

export const FROM_FRAME: Origin = 0;
export const FROM_REDIS: Origin = 1;
export const FROM_HTTP: Origin = 2;
export const FROM_NODE: Origin = 3;
