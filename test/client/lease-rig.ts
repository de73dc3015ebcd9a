/** A virtual cluster with the holder of some leased keys, and another client. */
import type { KvError } from '../../src/base/errors.ts';
import type { ConnectOptions } from '../../src/client/index.ts';
import { Cluster, type ClusterOptions } from '../support/cluster.ts';
import { connected } from './on-cluster.ts';

export const TTL_MS = 3000;

export async function leaseRig(options: ClusterOptions = {}, holderOptions: ConnectOptions = {}) {
  const cluster = await Cluster.formed(options);
  const [kv, other] = [await connected(cluster, 'holder', holderOptions), await connected(cluster, 'other')];
  return {
    cluster,
    kv,
    other,
    see: <T>(promise: Promise<T>) => cluster.until(promise),
    cutOff(): void {
      for (const name of cluster.names) cluster.cut(name, 'holder');
    },
    withholdReplies(): void {
      for (const name of cluster.names) cluster.network.cutOneWay(name, 'holder');
    },
  };
}

/** The code with which a signal has aborted, if it has. */
export function endOf({ signal }: { readonly signal: AbortSignal }): string | undefined {
  return (signal.reason as KvError | undefined)?.code;
}
