/**
 * Once a key's tombstone is collected, only the tombstone GC watermark keeps a late attempt from running again. Replicas that recover after
 * a power loss give up their GC watermarks, and must keep the watermark nevertheless.
 */
import t from 'tap';
import { type Body, frameBody } from '../../src/wire/body.ts';
import { CHANGE } from '../../src/wire/message-type.ts';
import { sampleOf } from '../support/long.ts';
import { withFrame } from '../support/wire.ts';
import { CLIENT, KEY, RetryRig } from './retry-rig.ts';

/** Until replicas have dropped the key's last promise, which a restart would otherwise resolve with a new tombstone. */
const PROMISE_DROPPED_MS = 30_000;

/** Completes an append through a retry, and has the key deleted and collected. @returns the body of the first attempt, which no node has seen. */
async function collectedAppend(rig: RetryRig): Promise<Body> {
  const { cluster, a, b } = rig;
  const attempts: Uint8Array[] = [];
  cluster.network.onWrite = ({ host }, bytes) => {
    if (host === CLIENT && Buffer.from(bytes).includes('<retried>')) attempts.push(Uint8Array.from(bytes));
  };
  cluster.network.cutOneWay(CLIENT, a);
  await cluster.until(rig.kv.append(KEY, '<retried>'));
  cluster.network.reset(CLIENT, a);
  await rig.redis(b, 'DEL', KEY);
  await cluster.eventually(() => cluster.storedValues(KEY).join('') === '');
  await cluster.run(PROMISE_DROPPED_MS);
  return withFrame(attempts[0]!, frameBody)!;
}

const AFTERWARDS: Readonly<Record<string, (rig: RetryRig) => Promise<void>>> = {
  'every node restarts': async (rig) => {
    for (const name of rig.cluster.names) rig.cluster.crash(name);
    await rig.startAll();
  },
  'each replica is wiped and rebuilt': async (rig) => {
    for (const name of rig.cluster.names) {
      rig.cluster.loseDisk(name);
      await rig.startAll();
    }
  },
  'the key moves to a new node': async ({ cluster, a, b, c }) => {
    cluster.add('new');
    await cluster.until(cluster.start('new'));
    await cluster.change(a, 'replicas', { replicas: 1 });
    await cluster.settled();
    for (const name of [a, b, c]) await cluster.change(a, 'weight', { name, weight: 0 });
    await cluster.settled();
  },
};

for (const [event, happen] of sampleOf(Object.entries(AFTERWARDS), 3))
  t.test(`a late first attempt is refused after all nodes lose power and ${event}`, async (t) => {
    const rig = await RetryRig.start({ tombstoneGraceMs: 100, fsync: 'everysec' });
    const { cluster } = rig;
    const firstAttempt = await collectedAppend(rig);
    for (const name of cluster.names) cluster.losePower(name);
    await rig.startAll();
    await happen(rig);
    const reply = await cluster.until(cluster.client(rig.a).call(CHANGE, firstAttempt, KEY));
    t.equal(reply.kind === 'result' && reply.body.refused, true);
    t.equal(await rig.redis(rig.a, 'GET', KEY), '$-1');
  });
