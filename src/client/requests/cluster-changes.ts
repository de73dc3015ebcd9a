/** Requests for cluster changes. The node validates them, because it has the current membership. */
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import type { Body } from '../../wire/body.ts';
import { CHANGE_CLUSTER_RPC } from '../../wire/requests/admin.ts';
import { stepOf } from '../../wire/requests/client-rpc.ts';
import { checkNames } from '../options/option-names.ts';
import type { OperationOptions } from '../options/options.ts';
import type { Request } from '../transport/request.ts';
import { listOf } from './iterables.ts';
import { bodyRequest, type Call, encodable } from './operations.ts';

/**
 * A cluster change. `force` overrides the safety checks: it allows a change that leaves fewer members than replicas, or
 * that has to wait for a member that is down.
 */
export type ClusterChange = { readonly force?: boolean } & (
  | { readonly change: 'leave'; readonly name: string }
  /** Force-removes dead members. `acceptLoss` accepts permanent loss of writes stored only on those members. */
  | { readonly change: 'remove'; readonly names: readonly string[]; readonly acceptLoss?: boolean }
  /** `by`, a member of weight 0, takes over the slots of `name`. Set `dead` if `name` is permanently down. */
  | {
      readonly change: 'replace';
      readonly name: string;
      readonly by: string;
      readonly dead?: boolean;
      readonly acceptLoss?: boolean;
    }
  | { readonly change: 'weight'; readonly name: string; readonly weight: number }
  | { readonly change: 'zone'; readonly name: string; readonly zone: string }
  | { readonly change: 'replicas'; readonly replicas: number }
  /**
   * Sets the default R, W or both in one step; 0 means a majority. See the `warnings` of its plan first. Without `force`, a
   * step is refused if the old and the new quorums need not intersect. `kvcli cluster quorum` runs all the steps of a safe change.
   */
  | { readonly change: 'quorum'; readonly readQuorum?: number; readonly writeQuorum?: number }
  /** Cancels all unfinished changes, except the removal of dead members. */
  | { readonly change: 'abort' }
  /** Pauses or resumes rebalancing. */
  | { readonly change: 'pause' | 'resume' }
  /** Limits the copy rate of each member that receives slots. Omit `bytesPerSecond` to remove the limit. */
  | { readonly change: 'throttle'; readonly bytesPerSecond?: number }
);

/** A hypothetical join, for `planChange` only. A real node joins by itself when it is started. */
export interface ImaginedJoin {
  readonly change: 'join';
  readonly name: string;
  readonly weight?: number;
  readonly zone?: string;
}

/** @throws KvError `BAD_REQUEST`. */
export function clusterChangeRequest(change: ClusterChange, options: OperationOptions): Request {
  const rpc = stepOf(CHANGE_CLUSTER_RPC, 'change');
  return request({ rpc, body: fieldsOf(change), result: ({ epoch }) => epoch }, options);
}

/** @throws KvError `BAD_REQUEST`. */
export function planRequest(change: ClusterChange | ImaginedJoin, options: OperationOptions): Request {
  const rpc = stepOf(CHANGE_CLUSTER_RPC, 'plan');
  return request({ rpc, body: { ...fieldsOf(change), plan: true }, result: ({ plan }) => plan }, options);
}

function fieldsOf(change: ClusterChange | ImaginedJoin): Body {
  const names = change?.change === 'remove' && change.names && { names: listOf(change.names, 'names') };
  return encodable({ ...change, ...names });
}

function request<R>(call: Call<Body, R>, options: OperationOptions): Request {
  checkNames(options, 'ask');
  // Use the maximum timeout: the change needs consensus, and some members may be slow to respond.
  return bodyRequest(call, options, REQUEST_TIMEOUT_MS_MAX);
}
