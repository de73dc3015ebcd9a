/** A scan commits an expiry before it omits the key. Otherwise a node whose clock is behind could still return the key. */
import t from 'tap';
import { SCAN } from '../../../src/wire/message-type.ts';
import { Cluster } from '../../support/cluster.ts';
import { read } from '../../support/copies.ts';
import { RespClient } from '../../support/resp-client.ts';

const TTL_MS = 2000;
const SKEW_MS = 400;

async function showsKey(cluster: Cluster, ...command: string[]): Promise<boolean> {
  const reply = await (await RespClient.connect(cluster, 'a')).run(...command);
  if (reply.startsWith('-')) throw new Error(reply);
  return reply.includes('"key"');
}

/** Each tells whether it finds the cluster's only key through `a`. */
const READERS: Record<string, (cluster: Cluster) => Promise<boolean>> = {
  SCAN: (cluster) => showsKey(cluster, 'SCAN', '0', 'COUNT', '1000'),
  RANDOMKEY: (cluster) => showsKey(cluster, 'RANDOMKEY'),
  'a native scan with values': async (cluster) => {
    const answer = await cluster.until(cluster.client('a').call(SCAN, { values: true, limit: 1000 }));
    if (answer.kind !== 'result') throw new Error(JSON.stringify(answer));
    return (answer.body.entries as unknown[]).length > 0;
  },
};

for (const [name, findsKey] of Object.entries(READERS)) {
  t.test(`a key that ${name} omits as expired is absent on a node whose clock is behind`, async (t) => {
    const cluster = await Cluster.formed();
    cluster.believeOwnClocks();
    cluster.skew('a', SKEW_MS);
    const expiryMs = cluster.clock.wallMs() + TTL_MS;
    await cluster.until(cluster.client('b').set('key', 'v', { expiryMs }));
    t.ok(await findsKey(cluster));
    await cluster.run(expiryMs - SKEW_MS + 10 - cluster.clock.wallMs());
    t.strictSame(cluster.storedValues('key'), ['v', 'v', 'v'], 'no replica has stored the expiry');
    t.notOk(await findsKey(cluster));
    t.equal(await read(cluster, 'b', 'key'), 'absent');
    t.ok(cluster.clock.wallMs() < expiryMs, 'the TTL has not passed on the clock of b');
  });
}
