/**
 * Whether this node can serve a request for data. A node outside its cluster does not know the feature level, so
 * membership is always checked first: clients retry `NOT_A_MEMBER` elsewhere, but never a missing feature.
 */
import { definite, type KvError, loadingError } from '../base/errors.ts';

/** The part of a node's placement that tells whether it is a member. Epoch 0 means that it is not. */
export interface Membership {
  readonly epoch: number;
}

export interface Availability extends Membership {
  readonly featureLevel: number;
}

const NOT_A_MEMBER =
  'this node is not a cluster member: it is still joining, has left, or was replaced; try another node';

export function membershipProblem({ epoch }: Membership): KvError | undefined {
  return epoch === 0 ? definite('NOT_A_MEMBER', NOT_A_MEMBER) : undefined;
}

/** @throws the {@link membershipProblem}, if any. */
export function requireMembership(node: Membership): void {
  const problem = membershipProblem(node);
  if (problem !== undefined) throw problem;
}

/** For the requests that name no key. The coordinator refuses all others. @throws KvError `LOADING` */
export function requireLoaded({ isLoading }: { readonly isLoading: boolean }): void {
  if (isLoading) throw loadingError();
}

/**
 * Like {@link requireLoaded}, for a request that goes on under later configurations.
 * @returns a check that throws `LOADING` once this node knows of a load since this call, even one that has ended.
 */
export function guardAgainstLoads(node: {
  readonly placement: { readonly isLoading: boolean; readonly loadEpoch: number };
}): () => void {
  requireLoaded(node.placement);
  const { loadEpoch } = node.placement;
  return () => {
    if (node.placement.loadEpoch > loadEpoch) throw loadingError();
  };
}

/**
 * @throws the {@link membershipProblem}, or `BAD_REQUEST` if the cluster is below the level that the features need.
 * @param features a plural noun, for the message.
 */
export function requireFeature(features: string, needed: number, node: Availability): void {
  requireMembership(node);
  if (node.featureLevel >= needed) return;
  const remedy = 'kvcli status shows which nodes must be upgraded first';
  throw definite('BAD_REQUEST', `${features} need cluster feature level ${needed}; ${remedy}`);
}
