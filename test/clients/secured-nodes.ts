/** Real nodes that require a login, optionally over TLS. */
import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import type { Test } from 'tap';
import { makeTrialCertificates } from '../../cli/tls/certificates.ts';
import { freePorts, HOST } from '../process/ports.ts';
import { until } from '../process/program.ts';
import { RealCluster } from '../support/real-cluster.ts';

export const PASSWORD = 'password-of-default';

export interface SecuredNodes {
  readonly cluster: RealCluster;
  readonly addresses: readonly string[];
  readonly httpPorts: readonly number[];
  readonly ca: string;
  readonly caFile: string;
  /** ioredis, logged in as `default` on the first node. */
  readonly admin: Redis;
}

export async function startSecuredNodes(
  t: Test,
  count: number,
  hasTls: boolean,
  advertisedHost = HOST,
): Promise<SecuredNodes> {
  const cluster = await RealCluster.empty(t);
  const { ca, cert, key } = await makeTrialCertificates([...new Set([HOST, advertisedHost])]);
  const files = {
    'cluster-secret-file': randomBytes(32).toString('hex'),
    'password-file': PASSWORD,
    ...(hasTls ? { 'tls-ca': ca, 'tls-cert': cert, 'tls-key': key } : {}),
  };
  const shared = ['--founder-wait', '0'];
  for (const [option, content] of Object.entries(files)) {
    await writeFile(join(cluster.directory, option), content, { mode: 0o600 });
    shared.push(`--${option}`, join(cluster.directory, option));
  }
  const httpPorts = await freePorts(count);
  for (const [i, port] of httpPorts.entries()) {
    const [ownPort] = await freePorts(1);
    const options = [...shared, '--advertise', `${advertisedHost}:${ownPort}`, '--http', `${HOST}:${port}`];
    await (
      await cluster.add({
        name: `n${i + 1}`,
        address: `${HOST}:${ownPort}`,
        join: cluster.addresses.slice(0, 1),
        options,
      })
    ).up();
  }
  const { addresses, directory } = cluster;
  const clients = addresses.map((address) => {
    const client = new Redis({
      ...hostAndPort(address),
      password: PASSWORD,
      ...(hasTls ? { tls: { ca } } : {}),
    });
    t.teardown(() => client.disconnect());
    return client.on('error', () => {});
  });
  for (const client of clients)
    await until('no data moves', async () =>
      /"move"[,:]null/.test(JSON.stringify(await client.call('QUORAL', 'STATUS'))),
    );
  const admin = clients[0]!;
  await until('the feature level allows users', () => admin.call('ACL', 'SETUSER', 'probe'));
  await admin.call('ACL', 'DELUSER', 'probe');
  return { cluster, addresses, httpPorts, ca, caFile: join(directory, 'tls-ca'), admin };
}

export function hostAndPort(address: string): { host: string; port: number } {
  return { host: HOST, port: Number(address.split(':')[1]) };
}
