/**
 * The states of a request.
 *
 *     new ──▶ queued ───▶ sent ──▶ completed    queued: held back by the in-flight limits
 *      └───────────────▶  │  ▲                  parked: no node is connected; sent on the next connection
 *                         ▼  │                  paused: between attempts, or backing off until `dueMs`
 *                    parked, paused             sent:   awaiting a node's reply
 *
 * A new request is first `held` if it must wait for earlier calls on its keys (`order/call-order.ts`). Before an attempt, an atomic
 * operation is `stalled` until the next round of its pipeline (`pipeline.ts`).
 *
 * A transition allocates nothing: all requests on a connection share its `sent` state, and the other states are constants. All states
 * have the same properties in the same order, which keeps the code that reads them monomorphic.
 */

export type RequestState<Connection> = Unsent | Sent<Connection>;

interface Unsent {
  readonly kind: 'new' | 'held' | 'stalled' | 'queued' | 'parked' | 'paused' | 'completed';
  readonly connection: undefined;
}

export interface Sent<Connection> {
  readonly kind: 'sent';
  readonly connection: Connection;
}

export const NEW: Unsent = { kind: 'new', connection: undefined };
export const HELD: Unsent = { kind: 'held', connection: undefined };
export const STALLED: Unsent = { kind: 'stalled', connection: undefined };
export const QUEUED: Unsent = { kind: 'queued', connection: undefined };
export const PARKED: Unsent = { kind: 'parked', connection: undefined };
export const PAUSED: Unsent = { kind: 'paused', connection: undefined };
export const COMPLETED: Unsent = { kind: 'completed', connection: undefined };

export function sentOn<Connection>(connection: Connection): Sent<Connection> {
  return { kind: 'sent', connection };
}
