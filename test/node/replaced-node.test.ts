/** A data directory whose node has been replaced since: started again, it learns so from the members, and answers nothing. */
import t from 'tap';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';

async function get(cluster: Cluster, at: string, quorum: number): Promise<string> {
  const client = cluster.client(at);
  const answer = await cluster.until(client.get('k', { quorum }));
  client.close();
  return brief(answer);
}

for (const name of ['a', 'b', 'c']) {
  t.test(`${name} has been replaced`, async (t) => {
    const cluster = await Cluster.formed();
    const [other] = cluster.names.filter((each) => each !== name);
    await cluster.until(cluster.client(other!).set('k', 'old', { quorum: 3 }));
    await cluster.run(3000);
    const putBack = cluster.disk(name).copy();
    cluster.loseDisk(name);
    await cluster.until(cluster.start(name));
    await cluster.eventually(async () => (await cluster.status(name)).state === 'serving');
    await cluster.until(cluster.client(other!).set('k', 'new', { quorum: 3 }));
    await cluster.run(3000);
    await cluster.stop(name);
    putBack();
    await cluster.until(cluster.start(name));
    // Members try to reach it once a second at least.
    await cluster.run(1500);
    t.equal((await cluster.status(name)).state, 'disowned');
    t.equal(await get(cluster, name, 1), 'NOT_A_MEMBER!');
    t.ok(cluster.log.some((line) => line.startsWith(`${name} error this node was replaced`)));
    await cluster.run(20_000);
    t.equal(await get(cluster, other!, 3), 'QUORUM_UNAVAILABLE!', 'no coordinator counts on it');
    t.equal(await get(cluster, other!, 0), 'new');
  });
}
