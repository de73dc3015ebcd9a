/**
 * ioredis, node-redis and redis-py in Sentinel mode, under load, while the node that they use fails.
 *
 * @runsAlone a busy machine would exceed the clients' timeouts, and move those on healthy nodes.
 */
import { Redis } from 'ioredis';
import t, { type Test } from 'tap';
import { COMMAND_RULES } from '../../../cli/commands/user-roles.ts';
import { isClient } from '../../../cli/dev/proxy/dialler.ts';
import { until } from '../../process/program.ts';
import type { Route } from '../../support/fault-proxy.ts';
import { ProxiedCluster } from '../../support/proxied-cluster.ts';
import { installPythonLibrary } from '../python.ts';
import { hostAndPort, PASSWORD, startSecuredNodes } from '../secured-nodes.ts';
import { testWith } from '../tools.ts';
import { type Application, startApplications } from './applications.ts';

const HOUR_MS = 3_600_000;
const PEERS_OF_N4: Route = (...ends) => ends.includes('n4') && !ends.some(isClient);

/** Each applies a fault to n4, and ends it only after `meanwhile`. */
const FAULTS: Record<string, (cluster: ProxiedCluster, meanwhile: () => Promise<void>) => Promise<void>> = {
  async SIGKILL(cluster, meanwhile) {
    await cluster.stop('n4', 'SIGKILL');
    await meanwhile().finally(() => cluster.start('n4'));
  },
  async SIGSTOP({ real }, meanwhile) {
    real.node('n4').signal('SIGSTOP');
    await meanwhile().finally(() => real.node('n4').signal('SIGCONT'));
  },
  async partition({ proxy }, meanwhile) {
    const heal = proxy.delay(PEERS_OF_N4, HOUR_MS);
    await meanwhile().finally(() => {
      heal();
      proxy.reset(PEERS_OF_N4);
    });
  },
  async decommission(cluster, meanwhile) {
    await cluster.leave('n4');
    await meanwhile();
  },
};

/** Waits until each application has completed a round that began after this call. */
async function progress(applications: readonly Application[]): Promise<void> {
  await Promise.all(
    applications.map(async ({ id, seen }) => {
      const count = seen('wrote').length;
      const round = await until(`${id} writes`, () => seen('wrote')[count + 5]);
      await until(`${id} gets a message`, () => seen('heard').some((n) => n >= round));
    }),
  );
}

async function checkNode(t: Test, applications: readonly Application[], node: string): Promise<void> {
  await progress(applications);
  for (const { id, seen } of applications)
    t.strictSame(
      [...new Set(seen('node'))].map((n) => `n${n}`),
      [node],
      `${id} has used only ${node}`,
    );
}

async function checkWrites(t: Test, applications: readonly Application[], reader: Redis): Promise<void> {
  for (const { id, seen } of applications) {
    const keys = seen('wrote').map((n) => `${id}:${n}`);
    const values = await until('the keys are read', () => Promise.all(keys.map((key) => reader.get(key))));
    t.strictSame(
      keys.filter((_, i) => values[i] === null),
      [],
      `${id} lost none of ${keys.length} writes`,
    );
    if (values.some((value) => Number(value) > 1)) t.comment(`${id} applied a command twice`);
  }
}

async function allReady(cluster: ProxiedCluster): Promise<void> {
  await cluster.healthy();
  for (const { httpAddress } of cluster.endpoints)
    await until(
      `${httpAddress} is ready`,
      async () => (await fetch(`http://${httpAddress}/readyz?quorum`)).ok,
    );
}

testWith(t, ['python3'], 'Sentinel clients', async (t) => {
  const pythonPackages = await installPythonLibrary(t, 'redis==8.2.1');
  if (pythonPackages === undefined) return;

  await t.test('faults', async (t) => {
    const options = ['--disconnect-when-cut-off', '--founder-wait', '0'];
    const cluster = await ProxiedCluster.create({ program: 'kvd', options });
    t.teardown(() => cluster.close());
    await cluster.form(3);
    await cluster.start('n4');
    const addresses = cluster.endpoints.map(({ address }) => address);
    const reader = new Redis(hostAndPort(addresses[0]!)).on('error', () => {});
    t.teardown(() => reader.disconnect());
    await allReady(cluster);
    const bystanders = await startApplications(t, {
      prefix: 'bystander',
      sentinels: addresses,
      pythonPackages,
    });

    for (const [prefix, withFault] of Object.entries(FAULTS))
      await t.test(prefix, async (t) => {
        const applications = await startApplications(t, {
          prefix,
          sentinels: [...addresses].reverse(),
          pythonPackages,
        });
        await checkNode(t, applications, 'n4');
        await withFault(cluster, () => progress(applications));
        await allReady(cluster);
        await checkWrites(t, applications, reader);
        await checkNode(t, bystanders, 'n1');
      });

    await t.test('rolling restart', async (t) => {
      for (const name of cluster.names) {
        await cluster.stop(name, 'SIGTERM');
        await progress(bystanders);
        await cluster.start(name);
        await allReady(cluster);
      }
      await checkWrites(t, bystanders, reader);
    });
  });

  await t.test('a restricted user, TLS and host names', async (t) => {
    const { cluster, addresses, admin, caFile } = await startSecuredNodes(t, 3, true, 'localhost');
    await admin.call(
      'ACL',
      'SETUSER',
      'shop',
      'on',
      `>${PASSWORD}`,
      '~shop:*',
      '&shop:*',
      ...COMMAND_RULES['read-write'].split(' '),
    );
    const sentinels = addresses.map((address) => `localhost:${hostAndPort(address).port}`).reverse();
    t.strictSame(
      await admin.call('SENTINEL', 'get-master-addr-by-name', 'mymaster'),
      sentinels[2]!.split(':'),
    );
    const security = { username: 'shop', password: PASSWORD, caFile };
    const applications = await startApplications(t, { prefix: 'shop', sentinels, pythonPackages, security });
    await checkNode(t, applications, 'n3');
    await cluster.kill('n3');
    await progress(applications);
    await checkWrites(t, applications, admin);
  });
});
