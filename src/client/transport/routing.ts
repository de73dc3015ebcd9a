/**
 * Chooses the node for a request, as pure functions.
 *
 * Reads and writes both prefer the first replica in the preference list. It has the key cached, and when one
 * coordinator handles all writes of a key, their versions increase and replicas rarely reply STALE. Load stays balanced
 * because each node is first for an equal share of the ring. Across zones and regions, the list is first sorted by distance
 * (`proximity.ts`).
 *
 * Any node can coordinate any key, so a request never waits for a connection while another node is connected.
 */

/**
 * - `ready`: connected and responding.
 * - `suspect`: connected, but silent for too long, or without storage. Used as a last resort.
 * - `down`: not connected.
 */
export type NodeHealth = 'ready' | 'suspect' | 'down';

/** The properties of a node that routing uses. */
export interface RouteNode {
  readonly health: NodeHealth;
  /** The cluster's failure detector considers the node up. */
  readonly isLive: boolean;
  readonly isOpening: boolean;
  /** The node has too few connections, and its reconnect backoff has ended. */
  canOpen(nowMs: number): boolean;
}

/**
 * Chooses, in order: the first ready owner, any ready node (round-robin from `start`), `avoid` if it is ready, a
 * suspect node. Returns undefined if no node is connected.
 */
export function chooseNode<N extends RouteNode>(
  owners: readonly N[],
  others: readonly N[],
  start: number,
  avoid: N | undefined,
): N | undefined {
  return (
    firstOf('ready', owners, 0, avoid) ??
    firstOf('ready', others, start, avoid) ??
    (avoid?.health === 'ready' ? avoid : undefined) ??
    firstOf('suspect', owners, 0, undefined) ??
    firstOf('suspect', others, start, undefined)
  );
}

/** The owner to connect to for the benefit of later attempts and requests, if any. `avoid` has just failed the request. */
export function ownerToOpen<N extends RouteNode>(
  owners: readonly N[],
  nowMs: number,
  avoid?: N,
): N | undefined {
  for (let i = 0; i < owners.length; i++) {
    const owner = owners[i]!;
    if (owner.isLive && owner.canOpen(nowMs)) return owner;
    // One usable owner is enough, since requests would not go to those after it.
    if (owner !== avoid && (owner.isOpening || owner.health === 'ready')) return undefined;
  }
  return undefined;
}

function firstOf<N extends RouteNode>(
  health: NodeHealth,
  nodes: readonly N[],
  start: number,
  avoid: N | undefined,
): N | undefined {
  const count = nodes.length;
  for (let i = 0; i < count; i++) {
    const node = nodes[(start + i) % count]!;
    if (node.health === health && node !== avoid) return node;
  }
  return undefined;
}
