/** Helpers for tests of keyspace notifications on a virtual cluster. */
import { formCluster, subscriber } from '../../../gateway/redis/pubsub-rig.ts';
import type { ClusterOptions } from '../../../support/cluster.ts';
import { RespClient } from '../../../support/resp-client.ts';

export const FIVE = ['a', 'b', 'c', 'd', 'e'];

/** Takes the `__keyevent` messages that the client has received, each as `event key`. */
export function takeEvents(client: RespClient): string[] {
  return client.replies
    .splice(0)
    .map((reply) => /__:([\w-]+)",? "([^"]*)"\]$/.exec(reply)?.slice(1).join(' ') ?? reply);
}

export const keysOf = (count: number) => Array.from({ length: count }, (_, i) => `k${i}`).sort();
export const onKeys = (line: string, keys: readonly string[]) => keys.map((key) => line.replace('@', key));

/** The distinct sequences of events that these keys have had. */
export function historiesOf(keys: readonly string[], events: readonly string[]): string[] {
  const namesOn = (key: string) =>
    events.filter((event) => event.endsWith(` ${key}`)).map((event) => event.split(' ')[0]);
  return [...new Set(keys.map((key) => namesOn(key).join(' ')))].sort();
}

/** With a writer on `a`, and a subscriber on `c` if there is one. */
export async function notifyingCluster(flags: string, options: ClusterOptions = {}) {
  const cluster = await formCluster(options);
  const writer = await RespClient.connect(cluster, 'a');
  await cluster.eventually(
    async () => (await writer.run('CONFIG', 'SET', 'notify-keyspace-events', flags)) === '+OK',
  );
  const listener = await subscriber(cluster, cluster.names[2] ?? 'a', 'PSUBSCRIBE __keyevent@*');
  const eventsAfter = async (ms = 200) => {
    await cluster.run(ms);
    return takeEvents(listener);
  };
  return { cluster, writer, listener, eventsAfter };
}
