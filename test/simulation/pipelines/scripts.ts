/**
 * The races that the rules of groups and of ordered reads decide. In each, node a coordinates a pipeline. The key `data` is on a, b and c,
 * and `ready` on a, d and e, so a reader can find one without asking a replica of the other.
 */
import {
  type Command,
  conditional,
  get,
  getMany,
  increment,
  listed,
  remove,
  set,
  setMany,
} from '../../support/pipelines/commands.ts';
import { LINK_MS, MOMENT_MS, type Script, type Site } from './script.ts';

interface Keys {
  readonly data: string;
  readonly ready: string;
}

function replace(key: string): Command {
  return conditional(['SET', key, '2', 'XX'], true, [{ kind: 'write', key, value: '2' }]);
}

/** Starts `SET data 1; SET ready 1`, and stops when the replicas hold both keys, before the coordinator commits. */
async function stageBoth(site: Site, dataOwners = 'abc'): Promise<Keys> {
  const keys = { data: site.key('data', dataOwners), ready: site.key('ready', 'ade') };
  await site.start('a', set(keys.data, '1'), set(keys.ready, '1'));
  await site.staged('abcde');
  return keys;
}

/** The commit reaches the replicas of `ready` long before b and c. A client that has seen `ready` then asks b about `data`. */
function lateCommit(ask: (data: string) => Command): Script {
  return {
    async play(site) {
      const { data, ready } = await stageBoth(site);
      site.delay('a', 'bc');
      await site.cluster.run(MOMENT_MS);
      await site.try('d', get(ready));
      await site.try('b', ask(data));
      await site.cluster.run(5 * MOMENT_MS);
    },
  };
}

export const READ_BEFORE_THE_COMMIT = lateCommit(get);
export const LISTING_BEFORE_THE_COMMIT = lateCommit(listed);
export const ATOMIC_OPERATION_BEFORE_THE_COMMIT = lateCommit(replace);

/** The replicas of `ready` hold it long before b and c hold `data`. Meanwhile a client overwrites `ready`, and then reads `data`. */
function lateStage(middle: (ready: string) => Command): Script {
  return {
    async play(site) {
      const [data, ready, last] = [
        site.key('data', 'bcd'),
        site.key('ready', 'ade'),
        site.key('last', 'ade'),
      ];
      site.delay('a', 'bc');
      await site.start('a', set(data, '1'), middle(ready), set(last, '1'));
      await site.staged('ade');
      const write = await site.start('e', set(ready, '2'));
      await site.cluster.run(MOMENT_MS);
      if (write.isAnswered) await site.try('b', get(data));
      await site.cluster.run(5 * MOMENT_MS);
    },
  };
}

export const WRITE_OF_A_KEY_THAT_IS_WRITTEN = lateStage((ready) => set(ready, '1'));
export const WRITE_OF_A_KEY_THAT_IS_READ = lateStage(get);

/** The coordinator dies, and no other node gets its commit. */
export const COMMIT_THAT_REACHES_NO_PEER: Script = {
  async play(site) {
    await stageBoth(site, 'bcd');
    site.delay('a', 'bcde');
    await site.cluster.run(MOMENT_MS);
    site.kill('a');
  },
};

/** The coordinator dies, and only the replicas of `ready` get its commit. */
export const COMMIT_THAT_REACHES_SOME_PEERS: Script = {
  async play(site) {
    const { data, ready } = await stageBoth(site);
    site.delay('a', 'bc');
    await site.cluster.run(MOMENT_MS);
    site.kill('a');
    await site.try('d', get(ready));
    await site.until(() => !site.holds('b') && !site.holds('c'));
    await site.try('b', get(data));
  },
};

/** b and c lose their connections to the coordinator, and abort. Its commit reaches d, which has told them that it knew of none. */
export const COMMIT_AFTER_AN_INQUIRY: Script = {
  async play(site) {
    const { network } = site.cluster;
    const { data, ready } = await stageBoth(site);
    site.delay('a', 'bce');
    const letCommitThrough = site.delay('a', 'd');
    await site.cluster.run(MOMENT_MS);
    // It keeps d's own inquiry open.
    const letAnswerThrough = site.delay('e', 'd');
    for (const node of 'bc') network.reset('a', node);
    await site.until(() => !site.holds('b') && !site.holds('c'));
    letCommitThrough();
    await site.cluster.run(MOMENT_MS);
    letAnswerThrough();
    await site.cluster.run(MOMENT_MS);
    await site.try('d', get(ready));
    await site.try('b', get(data));
  },
};

/** Two failures: b commits, and restarts before the coordinator hears of it. So it knows nothing when c asks. */
export const RESTART_BEFORE_AN_INQUIRY: Script = {
  remainder: 'any',
  async play(site) {
    const { cluster } = site;
    const [data, other] = [site.key('data', 'abc'), site.key('other', 'abc')];
    await site.start('a', set(data, '1'), set(other, '1'));
    await site.staged('bc');
    site.delay('a', 'c');
    await cluster.run(1.5 * LINK_MS);
    site.delay('b', 'a');
    await cluster.run(MOMENT_MS);
    site.kill('b');
    await cluster.restart('b');
    await site.until(() => !site.holds('c'));
    for (const command of [get(data), set(data, '2'), get(data)]) {
      const pipeline = await site.start('c', command);
      await site.until(() => pipeline.isAnswered);
    }
  },
};

/** A client writes `data` after the group's SET XX has found it absent, and before the group is staged. */
export const WRITE_AFTER_THE_PREPARE_ROUND: Script = {
  async play(site) {
    const { cluster } = site;
    const [data, ready] = [site.key('data', 'bcd'), site.key('ready', 'cde')];
    await site.start('a', set(ready, '1'), replace(data));
    await site.until(() => cluster.machine('b').parts!.promises.size > 0);
    await cluster.run(LINK_MS / 2);
    site.delay('a', 'bcde');
    await cluster.run(MOMENT_MS);
    await site.try('b', set(data, '1'), get(ready));
  },
};

/** A two-phase SET takes its version before a group's, and reaches b during the hold. The group has found the key absent, and increments it. */
export const WRITE_BELOW_A_DELETE_AND_AN_INCREMENT: Script = {
  async play(site) {
    const { cluster } = site;
    const keys = Array.from({ length: 8 }, (_, i) => site.key(`counter${i}:`, 'abc'));
    const other = site.key('other', 'abd');
    // Without a, c writes in two phases.
    cluster.cut('a', 'c');
    await cluster.run(5000);
    cluster.network.setDelay('b', 'c', [4, 4]);
    for (const [i, key] of keys.entries()) {
      await site.start('c', set(key, '100'));
      await cluster.run(5 + i);
      await site.start('a', remove(key), increment(key, 1), set(other, `${i}`));
      await cluster.run(4 * MOMENT_MS);
    }
  },
};

/** The writes of an MSET reach the replicas of one key long before those of the other. */
export const READS_DURING_AN_MSET: Script = {
  async play(site) {
    const [data, ready] = [site.key('data', 'bcd'), site.key('ready', 'ade')];
    site.delay('a', 'bcd');
    await site.start(
      'a',
      setMany([
        [data, '1'],
        [ready, '1'],
      ]),
    );
    await site.cluster.run(MOMENT_MS);
    await site.try('e', getMany([data, ready]));
  },
};

/** Only d gets the write of `data`, which times out. */
export const WRITE_THAT_TIMES_OUT: Script = {
  remainder: 'any',
  async play(site) {
    const [data, ready] = [site.key('data', 'bcd'), site.key('ready', 'ade')];
    site.delay('a', 'bc');
    const pipeline = await site.start('a', set(data, '1'), set(ready, '1'));
    await site.until(() => pipeline.isAnswered);
  },
};

/** Only b and c can hold `data`, because another group reads it on d. Then b restarts, and the commit is late on c and d. */
export const RESTART_OF_A_HOLDER: Script = {
  async play(site) {
    const { cluster } = site;
    const [data, ready, other] = [
      site.key('data', 'bcd'),
      site.key('ready', 'ade'),
      site.key('other', 'bce'),
    ];
    const letRivalThrough = site.delay('e', 'bc');
    await site.start('e', set(other, '1'), get(data), set(other, '2'));
    await site.staged('d');
    await site.start('a', set(data, '1'), set(ready, '1'));
    await site.staged('bc');
    await cluster.run(LINK_MS);
    site.delay('a', 'bcd');
    // Longer than d lets the group wait for the other one.
    await cluster.run(8 * MOMENT_MS);
    letRivalThrough();
    await cluster.run(MOMENT_MS);
    site.kill('b');
    await cluster.restart('b');
    await site.try('e', get(ready));
    site.delay('c', 'b');
    await site.start('b', get(data));
    await cluster.run(10 * MOMENT_MS);
  },
};

/** Two failures: b and c hear neither the commit nor an answer to their inquiry, and drop the group. Then the commit reaches them. */
export const COMMIT_AFTER_THE_HOLDS_HAVE_ENDED: Script = {
  remainder: 'any',
  async play(site) {
    const { data, ready } = await stageBoth(site);
    site.delay('ade', 'bc');
    await site.cluster.run(MOMENT_MS);
    await site.try('d', get(ready));
    await site.until(() => !site.holds('b') && !site.holds('c'));
    await site.try('b', get(data));
  },
};

/**
 * Node a lists a write of `first` that only it has, and `second` as absent. Then `second` is written without b, and only after that the write
 * of `first` reaches a majority. b confirms both, though the keys never had those states together.
 */
export const WRITES_DURING_A_COMPARISON: Script = {
  async play(site) {
    const { cluster } = site;
    const [first, second] = [site.key('first', 'abc'), site.key('second', 'abc')];
    // So a and c each prefer b.
    cluster.network.setDelay('a', 'c', [3, 3]);
    for (let i = 0; i < 20; i++) for (const node of 'ac') await site.try(node, get(first));
    const letFirstThrough = site.delay('d', 'b');
    site.delay('d', 'c');
    site.delay('e', 'b');
    await site.start('d', set(first, '1'));
    await site.until(() => cluster.stored('a', first) !== undefined);
    await cluster.run(2);
    const letComparisonThrough = site.delay('a', 'b');
    await site.start('a', getMany([first, second]));
    await site.try('e', set(second, '1'));
    await site.try('c', get(first));
    letFirstThrough();
    await site.until(() => cluster.stored('b', first) !== undefined);
    await cluster.run(2);
    letComparisonThrough();
    await cluster.run(MOMENT_MS);
  },
};
