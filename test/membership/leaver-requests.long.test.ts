/** What clients ask of a member that is about to go is done, or refused; never answered out of nothing. */
import t from 'tap';
import { SCAN } from '../../src/wire/message-type.ts';
import { Cluster } from '../support/cluster.ts';
import { brief, type FrameClient } from '../support/frame-client.ts';

const KEYS = Array.from({ length: 24 }, (_, i) => `key-${i}`);
/** At which a client goes on with another node, knowing that nothing has happened. */
const REFUSED = 'NOT_A_MEMBER!';

/** Writes a key and reads it again, until the node wants no more. @returns what was wrong. */
async function ask(client: FrameClient, key: string, written: Map<string, string>): Promise<string[]> {
  for (let i = 1; ; i++) {
    const done = brief(await client.set(key, `v${i}`));
    if (done === 'done') written.set(key, `v${i}`);
    else return done === REFUSED ? [] : [`set ${key} v${i}: ${done}`];
    const read = brief(await client.get(key));
    if (read !== `v${i}`) return read === REFUSED ? [] : [`get ${key}: ${read}, not v${i}`];
  }
}

t.test('requests in flight at a leaving member are executed', async (t) => {
  for (let seed = 1; seed <= 3; seed++) {
    const cluster = await Cluster.formed({ seed, nodes: ['a', 'b', 'c', 'd'] });
    const written = new Map<string, string>();
    const asking = Promise.all(KEYS.map((key) => ask(cluster.client('b'), key, written)));
    t.equal(await cluster.change('a', 'leave', { name: 'b' }), 'done');
    t.strictSame((await cluster.until(asking)).flat(), [], `seed ${seed}`);
    await cluster.eventually(async () => (await cluster.status('b')).state === 'removed');
    const other = cluster.client('c');
    const read = await cluster.until(Promise.all(KEYS.map((key) => other.get(key))));
    t.strictSame(read.map(brief), [...KEYS.map((key) => written.get(key))], 'and what was done is there');
  }
});

t.test('a scan at a member that leaves finds every key, or is refused', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c', 'd'] });
  const client = cluster.client('b');
  await cluster.until(Promise.all(KEYS.map((key) => client.set(key, 'v'))));
  const scanning = (async () => {
    for (;;) {
      const answer = await client.call(SCAN, { limit: 1000 });
      if (answer.kind !== 'result') return brief(answer);
      const { entries } = answer.body;
      if (!Array.isArray(entries) || entries.length !== KEYS.length) return answer.body;
    }
  })();
  t.equal(await cluster.change('a', 'leave', { name: 'b' }), 'done');
  t.equal(await cluster.until(scanning), REFUSED);
});

t.test('requests in flight at a force-removed node are refused or indeterminate', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c', 'd'] });
  const written = new Map<string, string>();
  // Node b is isolated: it is force-removed, learns it later, and has requests of clients then.
  cluster.isolate('b');
  await cluster.run(9000);
  t.equal(await cluster.change('a', 'remove', { name: 'b' }), 'done');
  await cluster.eventually(async () => (await cluster.status('a')).move === null);
  const asking = Promise.all(KEYS.map((key) => ask(cluster.client('b'), key, written)));
  cluster.heal();
  await cluster.eventually(async () => (await cluster.status('b')).state === 'removed');
  const problems = (await cluster.until(asking)).flat();
  t.strictSame(
    problems.filter((problem) => !/QUORUM_|NOT_A_MEMBER/.test(problem)),
    [],
  );
  t.strictSame([...written], [], 'b acknowledges nothing');
});
