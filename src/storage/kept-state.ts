/**
 * The stored state that a storage failure does not reset. For these items memory is right, because each guards against what the
 * failure may have lost, or has already been told to other nodes. A reopen stores them again in this order (`storage.ts`).
 *
 * Everything else that comes from the log is a mirror. Two mirrors keep a part of their memory, because it can only make the replica
 * refuse writes: the proposed GC times (`due/slot-watermarks.ts`), and the promises of a failed batch (`replica/acceptor/key-promises.ts`).
 */
export const KEPT_STATE = [
  // The slots that must recover, and the intact epoch. Loading them could give back a vote. They lead this list, so that the log never
  // holds a later step of the history without them.
  'non-voting slots',
  // Peers remember its last step, and would take an earlier one for a restored disk.
  'log history',
  // The evidence that exposes a peer's restored disk.
  'witnessed positions',
  // Versions up to it have been issued, and must never be issued again.
  'clock bound',
  // A record of the failed batch may be in the log, and this bounds its version if it becomes corrupt.
  'accepted bound',
  // The identity, the configuration and the votes on the next one. Other members rely on them, and the node serves under them.
  'cluster state',
  // Peers have heard it. As the only exception, it need not be stored again: a node that starts with a lower one refutes the rumour, and so raises it.
  'incarnation',
] as const;

export type KeptName = (typeof KEPT_STATE)[number];
