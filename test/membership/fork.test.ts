/** The configuration of a fork, and the option on a directory that has nothing to fork. */
import t from 'tap';
import { parseConfig } from '../../src/membership/config/cluster-config.ts';
import { forkName, forkOf, isUnformedFork } from '../../src/membership/config/fork.ts';
import { systemCrypto } from '../../src/os/system-crypto.ts';
import { Cluster } from '../support/cluster.ts';

const MEMBER = { name: 'n_1', identity: '93ab', address: '10.0.0.5:7400', weight: 1, zone: '' };
const CONFIG = {
  clusterId: 'c0ffee',
  epoch: 7,
  replicas: 3,
  readQuorum: 0,
  writeQuorum: 0,
  members: [MEMBER],
};

t.test('a fork has an id that every version derives alike, and none of the addresses', async (t) => {
  const fork = forkOf(CONFIG, 'my-test', systemCrypto);
  t.strictSame(parseConfig({ ...fork }), {
    ...CONFIG,
    clusterId: 'my-test-4cae9b20017efccfd493ecd9682c112f',
    members: [{ ...MEMBER, address: 'n_1.invalid:0' }],
  });
  t.strictSame([forkName(fork), forkName(CONFIG)], ['my-test', undefined]);
  t.strictSame([isUnformedFork(fork), isUnformedFork(CONFIG)], [true, false]);
  t.not(forkOf({ ...CONFIG, clusterId: 'decaf' }, 'my-test', systemCrypto).clusterId, fork.clusterId);
});

t.test('an empty data directory is refused, and stays empty', async (t) => {
  const cluster = new Cluster({ nodes: ['a'], options: { forkCluster: 'staging' } });
  await t.rejects(cluster.until(cluster.start('a')), {
    code: 'BAD_REQUEST',
    message: /--fork-cluster needs a copy of a member's data directory.*check --data/,
  });
  t.equal(cluster.disk('a').content.size, 0);
});
