/** Compares network round trips coarsely, so that the nodes of one region count as equally near, and share the load. */

const MARGIN_MS = 10;
/** Jitter grows with distance. */
const MARGIN_FACTOR = 1.1;

export interface Distant {
  readonly roundTripMs: number;
}

/** Whether the difference is too large to be noise. */
export function isFarther(node: Distant, other: Distant): boolean {
  return node.roundTripMs > other.roundTripMs * MARGIN_FACTOR + MARGIN_MS;
}

/** Groups of equally near nodes, the nearest group first. Each group keeps the given order. */
export function groupByDistance<N extends Distant>(nodes: readonly N[]): N[][] {
  if (nodes.length === 0) return [];
  const nearest = nodes.reduce((best, node) => (node.roundTripMs < best.roundTripMs ? node : best));
  return [
    nodes.filter((node) => !isFarther(node, nearest)),
    ...groupByDistance(nodes.filter((node) => isFarther(node, nearest))),
  ];
}

/** On a LAN, this is the given order. */
export function nearestFirst<N extends Distant>(nodes: Iterable<N>): N[] {
  return groupByDistance([...nodes]).flat();
}
