/** Incidents of a virtual cluster of three nodes, with what an operator must learn of each. */
import type { ConditionName } from '../../src/monitoring/conditions/kinds.ts';
import type { Cluster, ClusterOptions } from '../support/cluster.ts';

const MIB = 1024 * 1024;

export interface Incident {
  readonly title: string;
  readonly options?: ClusterOptions;
  readonly cause: (cluster: Cluster) => unknown;
  /** The worst first. */
  readonly conditions: readonly ConditionName[];
  readonly advice: RegExp;
  /** What an operator does besides running the commands in the advice. */
  readonly remedy: (cluster: Cluster) => unknown;
}

const write = (cluster: Cluster, key: string) => cluster.until(cluster.client('a').set(key, 'v'));

export const INCIDENTS: readonly Incident[] = [
  {
    title: 'two of three nodes are down',
    cause: (cluster) => ['b', 'c'].map((name) => cluster.crash(name)),
    conditions: ['no-quorum', 'member-down', 'member-down'],
    advice: /bring back at least one of b, c/,
    remedy: (cluster) => cluster.until(Promise.all([cluster.start('b'), cluster.start('c')])),
  },
  {
    title: 'three of five nodes are down',
    options: { nodes: ['a', 'b', 'c', 'd', 'e'] },
    cause: (cluster) => ['c', 'd', 'e'].map((name) => cluster.crash(name)),
    conditions: ['no-quorum', 'member-down', 'member-down', 'member-down'],
    advice: /bring back at least 2 of c, d, e/,
    remedy: (cluster) => cluster.until(Promise.all(['c', 'd', 'e'].map((name) => cluster.start(name)))),
  },
  {
    title: 'a change waits for a paused rebalance',
    options: { nodes: ['a', 'b', 'c', 'd'] },
    cause: async (cluster) => {
      await cluster.change('a', 'pause');
      await cluster.change('a', 'weight', { name: 'd', weight: 2 });
    },
    conditions: ['rebalance-paused'],
    advice: /rebalancing is paused \(d weight 2\): run "kvcli cluster resume"/,
    remedy: (cluster) => cluster.settled(),
  },
  {
    title: 'a node stops while another recovers from it',
    cause: async (cluster) => {
      await write(cluster, 'k');
      cluster.loseDisk('c');
      cluster.network.setDelay('b', 'c', [200, 200]);
      await cluster.restart('c');
      cluster.crash('b');
    },
    conditions: ['no-quorum', 'recovery-blocked', 'member-down'],
    advice: /bring back b\n.*keep its data/s,
    remedy: async (cluster) => {
      await cluster.restart('b');
      await cluster.run(60_000);
    },
  },
  {
    title: 'one of three nodes is gone for good',
    cause: (cluster) => cluster.loseDisk('c'),
    conditions: ['member-down'],
    advice: /start a new node with "--name c"/,
    remedy: (cluster) => cluster.restart('c'),
  },
  {
    title: 'one of four nodes is gone for good',
    options: { nodes: ['a', 'b', 'c', 'd'] },
    cause: (cluster) => cluster.loseDisk('d'),
    conditions: ['member-down'],
    advice: /"kvcli cluster remove d"/,
    remedy: (cluster) => cluster.settled(),
  },
  {
    title: 'a full disk has failed the storage',
    cause: async (cluster) => {
      cluster.disk('c').limitTo(64 * MIB);
      await cluster.stop('c');
      await cluster.restart('c');
      await cluster.linked();
      cluster.disk('c').occupy(true);
      cluster.disk('c').failure = 'ENOSPC';
      await write(cluster, 'k');
    },
    conditions: ['storage-failed'],
    advice: /free some space/,
    remedy: (cluster) => {
      cluster.disk('c').failure = undefined;
      cluster.disk('c').occupy(false);
    },
  },
  {
    title: 'two nodes are out of memory',
    options: { options: { memoryLimitBytes: 128 * MIB } },
    cause: (cluster) => {
      for (const name of 'bc') cluster.machine(name).memory.liveBytes = 127 * MIB;
    },
    conditions: ['no-room', 'memory-full'],
    advice: /make room on b, c/,
    remedy: (cluster) => {
      for (const name of 'bc') cluster.machine(name).memory.liveBytes = 0;
    },
  },
  {
    title: 'a node crashes every eight seconds',
    cause: async (cluster) => {
      for (let i = 0; i < 6; i++) {
        cluster.crash('c');
        await cluster.restart('c');
        await cluster.run(8000);
      }
    },
    conditions: ['crash-loop'],
    advice: /read its log/,
    remedy: (cluster) => cluster.run(600_000),
  },
  {
    title: 'a node was frozen for a minute',
    cause: async (cluster) => {
      cluster.pause('c');
      await cluster.run(60_000);
      cluster.resume('c');
    },
    conditions: ['frozen'],
    advice: /the network is not at fault/,
    remedy: (cluster) => cluster.run(120_000),
  },
  {
    title: 'a record is damaged',
    cause: async (cluster) => {
      await write(cluster, 'k');
      await cluster.run(1000);
      await cluster.stop('c');
      cluster.disk('c').corrupt(cluster.engineKey('k'), 0);
      await cluster.restart('c');
      for (let i = 0; i < 5; i++) await cluster.until(cluster.client('c').get('k'));
    },
    conditions: ['records-corrupt'],
    advice: /! c: 1 corrupt record found on disk, and repaired: /,
    remedy: (cluster) => cluster.run(3_600_000),
  },
  {
    title: 'a certificate has expired',
    cause: (cluster) => {
      cluster.machine('c').certificateExpiresAtMs = cluster.clock.wallMs();
    },
    conditions: ['certificate-expired'],
    advice: /renew it/,
    remedy: (cluster) => {
      cluster.machine('c').certificateExpiresAtMs = undefined;
    },
  },
  {
    title: 'a node is cut off from the others',
    cause: (cluster) => cluster.isolate('c'),
    conditions: ['no-quorum', 'link-broken'],
    advice: /requests through c fail/,
    remedy: (cluster) => cluster.heal(),
  },
];
