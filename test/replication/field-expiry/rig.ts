/** A virtual cluster with tiny pages and notifications of `hexpired`, `expired` and generic events. Its commands take no idle time. */

import { isCollection } from '../../../src/collections/collection.ts';
import { foundByRead } from '../../../src/ops/key-view.ts';
import { hasFieldTtls } from '../../../src/version/record.ts';
import { show } from '../../clients/resp-reply.ts';
import { notifyingCluster } from '../../features/notify/events/rig.ts';
import type { Cluster, ClusterOptions } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

export const names = (count: number, prefix = 'f') =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`);

/** The command that sets this many fields with a TTL. */
export function timed(key: string, ttlMs: number, count = 1, prefix = 'f'): string {
  return `HSETEX ${key} PX ${ttlMs} FIELDS ${count} ${names(count, prefix).join(' v ')} v`;
}

/** What a node's disk holds: `absent`, or the number of visible fields, and that of hidden ones if any field has a TTL. */
export function storedFields(cluster: Cluster, node: string, key: string): string {
  const record = cluster.storedBytes(node, key) ?? new Uint8Array(0);
  const { value } = foundByRead(record, 0, record.length);
  if (!isCollection(value)) return 'absent';
  return hasFieldTtls(record, 0) ? `${value.size}+${value.fieldState!.hiddenCount}` : `${value.size}`;
}

export async function expiryRig(options: ClusterOptions = {}) {
  const { cluster, eventsAfter } = await notifyingCluster('Eghx', {
    ...options,
    options: { pageBytes: 128, ...options.options },
  });
  /** Sends the lines in one write, on a new connection. */
  const send = async (node: string, ...lines: string[]): Promise<string[]> => {
    const client = await RespClient.open(cluster, node);
    const replies = await client.pipeline(lines.map((line) => line.split(' ')));
    client.close();
    return replies.map((reply) => show(reply!));
  };
  return {
    cluster,
    send,
    stored: (node: string, key: string) => storedFields(cluster, node, key),
    run: (node: string, ...lines: string[]) => cluster.until(send(node, ...lines)),
    /** Leaves out the events that set fields and TTLs. */
    events: async (ms = 50) => (await eventsAfter(ms)).filter((event) => !/^(hset|h?expire) /.test(event)),
    /** The batches of atomic operations that the running nodes have started. */
    batches: () =>
      cluster.names.reduce(
        (sum, name) => sum + (cluster.machine(name).node?.status().requests?.atomics ?? 0),
        0,
      ),
  };
}
