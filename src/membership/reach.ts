/** How much of the cluster a node can serve to clients. A higher value is better. */
export type Reach = typeof NO_REACH | typeof MAJORITY_REACH | typeof FULL_REACH;

export const NO_REACH = 0;
/** A majority of the members with data is live, but some slots lack a quorum. */
export const MAJORITY_REACH = 1;
/** Every slot has enough live replicas for its read and write quorums. */
export const FULL_REACH = 2;
