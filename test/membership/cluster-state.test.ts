/** What a node keeps of the cluster: only ever newer, on disk never behind what came first, frozen across restarts. */
import t from 'tap';
import { ClusterState } from '../../src/membership/cluster-state.ts';
import { type ClusterConfig, nameProblem } from '../../src/membership/config/cluster-config.ts';
import { withAcceptors } from '../../src/membership/config/config-acceptors.ts';
import { FEATURE_LEVEL_MAX, FLOOR_LEVEL } from '../../src/membership/config/feature-level.ts';
import { loadIdentity, readGuard, type StateStorage, storeIdentity } from '../../src/membership/identity.ts';
import { decodeBody, encodeBody } from '../../src/wire/body.ts';
import { RecordedLog } from '../storage/fixtures/recorded-log.ts';
import { codeOf } from '../support/code-of.ts';

/** A storage whose writes take effect, or fail, when told to. */
class SlowStorage implements StateStorage {
  readonly stored = new Map<string, Uint8Array>();
  readonly #writes: (() => void)[] = [];
  failure: Error | undefined;

  read(name: string): Uint8Array | undefined {
    return this.stored.get(name);
  }

  write(name: string, value: Uint8Array, done: (error: Error | undefined) => void): void {
    this.#writes.push(() => {
      if (this.failure === undefined) this.stored.set(name, value);
      done(this.failure);
    });
  }

  async finish(): Promise<void> {
    for (const write of this.#writes.splice(0)) write();
    await new Promise((resolve) => setImmediate(resolve));
  }
}

const MEMBER = { name: 'a', identity: 'i', address: 'a:1', weight: 1, zone: '' };

function config(epoch: number, clusterId = 'one'): ClusterConfig {
  return { clusterId, epoch, replicas: 3, readQuorum: 0, writeQuorum: 0, members: [MEMBER] };
}

function stateOn(storage: SlowStorage): ClusterState {
  return new ClusterState({ name: 'a', id: 'i' }, storage, new RecordedLog(), () => {});
}

async function stateAt(epoch: number): Promise<{ storage: SlowStorage; state: ClusterState }> {
  const storage = new SlowStorage();
  const state = stateOn(storage);
  const adopting = state.adopt(config(epoch));
  await storage.finish();
  await adopting;
  return { storage, state };
}

const BALLOT = { round: 7, by: 'b' };

t.test('a configuration counts when it is durable, and only newer ones do', async (t) => {
  const storage = new SlowStorage();
  const state = stateOn(storage);
  const adopting = state.adopt(config(3));
  t.equal(state.epoch, 0);
  await storage.finish();
  t.ok(await adopting);
  t.equal(state.epoch, 3);
  t.notOk(await state.adopt(config(3)));
  t.notOk(await state.adopt(config(2)));
  t.notOk(await state.adopt(config(9, 'another')));
  t.equal(stateOn(storage).epoch, 3, 'after a restart');
});

t.test(
  'an older configuration or a vote that is stored later does not bring the older one back',
  async (t) => {
    const { storage, state } = await stateAt(3);
    const work = Promise.all([
      state.adopt(config(5)),
      state.adopt(config(4)),
      state.recordVote(BALLOT, undefined),
    ]);
    await storage.finish();
    await work;
    t.equal(state.epoch, 5);
    t.equal(stateOn(storage).epoch, 5, 'after a restart');
  },
);

t.test('a configuration that could not be stored may be offered again', async (t) => {
  const { storage, state } = await stateAt(3);
  storage.failure = new Error('no space');
  const failing = codeOf(state.adopt(config(4)));
  await storage.finish();
  t.equal(await failing, 'STORAGE_FAILED');
  t.equal(state.epoch, 3);
  storage.failure = undefined;
  const adopting = state.adopt(config(4));
  await storage.finish();
  t.ok(await adopting);
});

t.test('an acceptor vote survives a restart, and expires with its epoch', async (t) => {
  const { storage, state } = await stateAt(3);
  const casting = state.recordVote(BALLOT, { ballot: BALLOT, config: config(4) });
  await storage.finish();
  await casting;
  const restarted = stateOn(storage);
  t.strictSame(restarted.vote, {
    epoch: 4,
    promised: BALLOT,
    accepted: { ballot: BALLOT, config: config(4) },
  });
  const adopting = restarted.adopt(config(4));
  await storage.finish();
  await adopting;
  t.equal(restarted.vote, undefined);
  t.equal(stateOn(storage).vote, undefined);
});

t.test('an identity is made once, and belongs to one name', async (t) => {
  const storage = new SlowStorage();
  const loading = loadIdentity(storage, 'a', () => 'first');
  await storage.finish();
  t.strictSame(await loading, { identity: { name: 'a', id: 'first' }, isNew: true });
  t.strictSame(await loadIdentity(storage, 'a', () => 'second'), {
    identity: { name: 'a', id: 'first' },
    isNew: false,
  });
  t.equal(await codeOf(loadIdentity(storage, 'b', () => 'third')), 'NOT_A_MEMBER');
});

const RAISED = withAcceptors({ ...config(4), featureLevel: FEATURE_LEVEL_MAX });
const STORES_LEVEL: Record<string, (state: ClusterState) => Promise<unknown>> = {
  configuration: (state) => state.adopt(RAISED),
  vote: (state) => state.recordVote(BALLOT, { ballot: BALLOT, config: RAISED }),
};

for (const [what, store] of Object.entries(STORES_LEVEL)) {
  t.test(`the guard is written before a ${what} at a higher level`, async (t) => {
    const { storage, state } = await stateAt(3);
    storage.stored.clear();
    await Promise.all([store(state), storage.finish()]);
    t.equal(readGuard(storage), FEATURE_LEVEL_MAX);
    t.strictSame([...storage.stored.keys()], ['identity', 'cluster']);
  });
}

t.test(
  'storing the state again after damage keeps the guard, even one that is still in flight',
  async (t) => {
    const { storage, state } = await stateAt(3);
    const work = Promise.all([state.guard(FEATURE_LEVEL_MAX), state.storeAgain()]);
    await storage.finish();
    await work;
    t.equal(readGuard(storage), FEATURE_LEVEL_MAX);
    storage.stored.clear();
    const again = state.storeAgain();
    await storage.finish();
    await again;
    t.equal(readGuard(storage), FEATURE_LEVEL_MAX);
  },
);

t.test('a guard that could not be stored does not count', async (t) => {
  const { storage, state } = await stateAt(3);
  storage.failure = new Error('no space');
  const failing = codeOf(state.guard(FEATURE_LEVEL_MAX));
  await storage.finish();
  t.equal(await failing, 'STORAGE_FAILED');
  t.equal(state.guardedLevel, FLOOR_LEVEL);
});

t.test('the stored name is valid for older versions at level 1 only', async (t) => {
  const storage = new SlowStorage();
  const identity = { name: 'a', id: 'i' };
  const storedAt = async (level: number) => {
    await Promise.all([storeIdentity(storage, identity, level), storage.finish()]);
    return decodeBody(storage.read('identity')!)!;
  };
  t.strictSame(await storedAt(1), identity);
  t.matchStrict(nameProblem(String((await storedAt(2)).name)), /upgrade kvd/);
  t.strictSame(await loadIdentity(storage, 'a', () => 'new'), { identity, isNew: false });
  await t.rejects(
    loadIdentity(storage, 'b', () => 'new'),
    /belongs to node a, not b/,
  );
});

t.test('a directory, configuration or vote above the supported level is refused', async (t) => {
  const { storage, state } = await stateAt(3);
  const featureLevel = FEATURE_LEVEL_MAX + 1;
  const future = withAcceptors({ ...config(4), featureLevel });
  await t.rejects(state.adopt(future), /upgrade kvd on a/);
  await t.rejects(state.recordVote(BALLOT, { ballot: BALLOT, config: future }), /upgrade kvd on a/);
  t.strictSame([state.epoch, state.vote], [3, undefined]);
  storage.stored.set('cluster', encodeBody({ config: future }));
  t.throws(() => stateOn(storage), /upgrade kvd on a/);
  await Promise.all([storeIdentity(storage, state.identity, featureLevel), storage.finish()]);
  await t.rejects(
    loadIdentity(storage, 'a', () => 'new'),
    /newer version of kvd/,
  );
});
