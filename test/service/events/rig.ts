/** Helpers for tests of keyspace notifications on a virtual cluster. */
import { formCluster, subscriber } from '../../gateway/redis/pubsub-rig.js';
import type { ClusterOptions } from '../../support/cluster.js';
import { RespClient } from '../../support/resp-client.js';

export const FIVE = ['a', 'b', 'c', 'd', 'e'];

/** Takes the `__keyevent` messages that the client has received, each as `event key`. */
export function takeEvents(client: RespClient): string[] {
  return client.replies
    .splice(0)
    .map((reply) => /__:([\w-]+)",? "([^"]*)"\]$/.exec(reply)?.slice(1).join(' ') ?? reply);
}

/** With a writer on `a`, and a subscriber on `c`. */
export async function notifyingCluster(flags: string, options: ClusterOptions = {}) {
  const cluster = await formCluster(options);
  const writer = await RespClient.connect(cluster, 'a');
  await cluster.eventually(
    async () => (await writer.run('CONFIG', 'SET', 'notify-keyspace-events', flags)) === '+OK',
  );
  const listener = await subscriber(cluster, 'c', 'PSUBSCRIBE __keyevent@*');
  const eventsAfter = async (ms = 200) => {
    await cluster.run(ms);
    return takeEvents(listener);
  };
  return { cluster, writer, listener, eventsAfter };
}
