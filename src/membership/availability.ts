/**
 * Whether this node can serve a request for data. A node outside its cluster does not know the feature level, so
 * membership is always checked first: clients retry `NOT_A_MEMBER` elsewhere, but never a missing feature.
 */
import { definite, type KvError } from '../base/errors.js';

/** The part of a node's placement that decides. Epoch 0 means that it is no member. */
export interface Availability {
  readonly epoch: number;
  readonly featureLevel: number;
}

const NOT_A_MEMBER =
  'this node is not a cluster member: it is still joining, has left, or was replaced; try another node';

export function membershipProblem({ epoch }: Availability): KvError | undefined {
  return epoch === 0 ? definite('NOT_A_MEMBER', NOT_A_MEMBER) : undefined;
}

/** @throws the {@link membershipProblem}, if any. */
export function requireMembership(node: Availability): void {
  const problem = membershipProblem(node);
  if (problem !== undefined) throw problem;
}

/**
 * The {@link membershipProblem}, or `BAD_REQUEST` if the cluster is below the level that the features need.
 * @param features a plural noun, for the message.
 */
export function featureProblem(features: string, needed: number, node: Availability): KvError | undefined {
  const problem = membershipProblem(node);
  if (problem !== undefined || node.featureLevel >= needed) return problem;
  const remedy = 'kvcli status shows which nodes must be upgraded first';
  return definite('BAD_REQUEST', `${features} need cluster feature level ${needed}; ${remedy}`);
}

/** @throws the {@link featureProblem}, if any. */
export function requireFeature(features: string, needed: number, node: Availability): void {
  const problem = featureProblem(features, needed, node);
  if (problem !== undefined) throw problem;
}
