/** Plans a cluster change for the user to review, and commits it only if the cluster is still as it was reviewed. */

import { reasonOf } from '../../../../src/base/error-reasons.ts';
import type { OverviewCluster } from '../../../../src/base/overview.ts';
import type { ChangePlan } from '../../../../src/membership/changes/change-plan.ts';
import { ApiError } from '../../api/api-error.ts';
import type { Change } from './operation.ts';

export interface ChangeApi {
  cluster(): Promise<OverviewCluster>;
  plan(change: Change): Promise<ChangePlan>;
  commit(change: Change): Promise<unknown>;
}

export interface Review {
  readonly change: Change;
  readonly plan: ChangePlan;
  /** The facts on which the user decides. */
  readonly basis: string;
}

/** Rejects with the node's refusal. */
export async function review(api: ChangeApi, change: Change): Promise<Review> {
  // The basis comes first. A change between the two requests then makes the review stale, and cannot go unnoticed.
  const basis = basisOf(change, await api.cluster());
  return { change, basis, plan: await api.plan(change) };
}

export async function commitReviewed(
  api: ChangeApi,
  { change, basis }: Review,
): Promise<'committed' | 'stale'> {
  if (basisOf(change, await api.cluster()) !== basis) return 'stale';
  await api.commit(change);
  return 'committed';
}

/**
 * A member's departure depends on the whole configuration, and on which members are up. The controls of a rebalance depend
 * only on its target: the epoch rises with each part that moves, so a fast rebalance could otherwise never be paused.
 */
function basisOf(
  { change }: Change,
  { epoch, live, members, replicas, replicasGoal }: OverviewCluster,
): string {
  if (change === 'leave' || change === 'remove') return JSON.stringify([epoch, live]);
  const targets = members.map(({ name, weight, zone, goal, leaving }) => [
    name,
    goal?.weight ?? weight,
    goal?.zone ?? zone,
    leaving,
  ]);
  return JSON.stringify([replicasGoal ?? replicas, targets]);
}

/** Whether the node refused a removal only because writes could be lost. Other refusals have the same code, such as a lack of acceptors. */
export function isLossRefusal(error: unknown): boolean {
  const reason = error instanceof ApiError && reasonOf(error);
  return reason === 'lossRisk' || reason === 'lossRiskAndShortage';
}

/** Whether the node refused a change that would leave fewer members than replicas. */
export function needsForce(error: unknown): boolean {
  const reason = error instanceof ApiError && reasonOf(error);
  return reason === 'replicaShortage' || reason === 'lossRiskAndShortage';
}
