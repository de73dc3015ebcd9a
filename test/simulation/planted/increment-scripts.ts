/** Scripts for the rules of increments that random runs rarely depend on. Most end by comparing the last moment with a full backup. */
import { pause } from '../../../src/ports/pause.ts';
import { connected } from '../../client/on-cluster.ts';
import { BackupClient } from '../../support/backup-client.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { Follower } from '../../support/follower.ts';
import { keysOf } from '../scenario.ts';
import { type Finder, finder } from './finders.ts';
import { interleaved } from './interleaving.ts';
import { set } from './transaction-scripts.ts';

const QUIET_MS = 50;
const TREES_MS = 6000;
/** The proxy's writes reach only replica `c`. */
const WITH_PROXY: ClusterOptions = {
  nodes: ['a', 'b', 'c', 'proxy'],
  optionsOf: (name) => (name === 'proxy' ? { weight: 0 } : {}),
};

class Rig {
  readonly cluster: Cluster;
  readonly follower: Follower;

  constructor(cluster: Cluster, follower: Follower) {
    this.cluster = cluster;
    this.follower = follower;
  }

  async write(keys: readonly string[], node = 'b'): Promise<void> {
    const client = this.cluster.client(node);
    await this.cluster.until(Promise.all(keys.map((key) => client.set(key, 'v'))));
    await this.cluster.run(QUIET_MS);
  }

  /** Only replica `c` gets what the returned client writes, until the proxy's hints are replayed. */
  clientOfC() {
    for (const name of ['a', 'b']) this.cluster.cut('proxy', name);
    return this.cluster.client('proxy');
  }

  async writeOnC(): Promise<void> {
    await this.cluster.until(this.clientOfC().set('minority', 'v', { quorum: 1 }));
    await this.stop('proxy');
  }

  async stop(name: string): Promise<void> {
    await this.cluster.stop(name);
    await this.cluster.run(QUIET_MS);
  }

  async restart(name: string): Promise<void> {
    await this.cluster.restart(name);
    await this.cluster.linked();
    await this.cluster.run(QUIET_MS);
  }

  /** Takes the next moment, with a full backup after a gap. */
  async follow(): Promise<void> {
    let outcome = '';
    await this.cluster.eventually(async () => {
      outcome = await this.cluster.until(this.follower.next().catch(() => ''));
      return outcome !== '';
    });
    if (outcome === 'gap') await this.cluster.until(this.follower.takeFull());
  }
}

function scripted(script: (rig: Rig) => Promise<void>, options = WITH_PROXY): Finder {
  return finder('script', async (seed) => {
    const cluster = await Cluster.formed({ seed, ...options });
    const rig = new Rig(cluster, new Follower(await connected(cluster)));
    await rig.write(['first']);
    await cluster.until(rig.follower.takeFull());
    await script(rig);
    await rig.follow();
    const { state } = rig.follower;
    const full = await (await new BackupClient(cluster, 'b').begin()).read();
    return [...new Set([...full.keys(), ...state.keys()])]
      .filter((key) => full.get(key) !== state.get(key))
      .map((key) => `the last moment and a full backup differ in ${key}`);
  });
}

export const restartAfterAWrite = scripted(async (rig) => {
  await rig.writeOnC();
  await rig.restart('c');
  await rig.stop('a');
});

export const manyWrites = scripted((rig) => rig.write(keysOf(100)), { options: { notesBytesMax: 3000 } });

/** The only replica of a key purges it when its slot moves away. The slot returns after the key's tombstone has been collected. */
export const deletedWhileMovedAway = scripted(
  async ({ cluster }) => {
    const moveTo = async (to: string, from: string) => {
      for (const [name, weight] of [
        [to, 1],
        [from, 0],
      ] as const) {
        await cluster.change('b', 'weight', { name, weight });
        await cluster.settled();
      }
    };
    await moveTo('b', 'a');
    await cluster.until(cluster.client('b').delete('first'));
    await cluster.eventually(() => cluster.names.every((name) => !cluster.stored(name, 'first')));
    await moveTo('a', 'b');
  },
  {
    nodes: ['a', 'b'],
    options: { replicas: 1, tombstoneGraceMs: 1000 },
    optionsOf: (name) => (name === 'b' ? { weight: 0 } : {}),
  },
);

/** As when the follower's directory is replaced by an older copy. */
export const olderMoment = scripted(async (rig) => {
  const { moment, state } = rig.follower;
  await rig.write(['second']);
  await rig.follow();
  Object.assign(rig.follower, { moment, state });
});

/** Replica `c` is out of step and has a write of its own, so the increment leaves its view out. */
export const viewLeftOut = scripted(async (rig) => {
  await rig.restart('c');
  await rig.writeOnC();
  await rig.follow();
  await rig.stop('a');
});

export const minorityInAnIncrement = scripted(async (rig) => {
  await rig.writeOnC();
  await rig.follow();
  await rig.stop('c');
});

export const minorityInAFullBackup = scripted(async (rig) => {
  await rig.writeOnC();
  await rig.cluster.until(rig.follower.takeFull());
  await rig.stop(rig.follower.state.has('minority') ? 'c' : 'a');
});

/** Replica `c` is out of step, and keeps getting writes of its own while its last batch waits for a slow disk. */
export const writesJoinTheLastBatch = scripted(async (rig) => {
  const { cluster } = rig;
  await rig.restart('c');
  // A replica has hashes only once it has built its trees.
  await cluster.run(TREES_MS);
  const client = rig.clientOfC();
  cluster.disk('c').delayEveryWrite();
  cluster.disk('c').writeMs = [4, 4];
  const { moment } = rig.follower;
  const writing = async () => {
    for (let i = 0; rig.follower.moment === moment; i++) {
      void client.set(`key-${i}`, 'v', { quorum: 1 });
      await pause(cluster.clock, 1);
    }
  };
  const written = writing();
  await cluster.run(10);
  await rig.follow();
  await cluster.until(written);
  await rig.stop('proxy');
  await rig.stop('a');
});

/** One cut has the intents of a transaction. Before the next, it commits, and releases only one of its keys. */
const commitBetweenCuts = (firstCut: 'full' | 'increment') =>
  interleaved(async (run) => {
    if (firstCut === 'increment') await run.takeMoment();
    const [commit, releaseY] = [run.hold('commit'), run.hold('release', 'y')];
    await run.start('a', set('x', 'v1'), set('y', 'v1'));
    await run.takeMoment();
    await commit.proceed();
    await run.takeMoment();
    await releaseY.proceed();
  });

export const commitAfterAnIncrement = commitBetweenCuts('increment');
export const commitAfterAFullBackup = commitBetweenCuts('full');

export const isolatedInitiator = finder('script', async (seed) => {
  const cluster = await Cluster.formed({ seed });
  const rig = new Rig(cluster, new Follower(await connected(cluster), 'follower'));
  await cluster.until(rig.follower.takeFull());
  for (const name of ['b', 'c']) cluster.cut('a', name);
  await rig.write(['acknowledged']);
  const request = { op: 'increment', follower: 'follower', since: rig.follower.moment, isDue: true };
  const reply = await new BackupClient(cluster, 'a').call(request).catch(() => undefined);
  return reply?.outcome === 'unchanged'
    ? ['the cluster is called unchanged after an acknowledged write']
    : [];
});
