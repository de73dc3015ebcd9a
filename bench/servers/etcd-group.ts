/**
 * Starts etcd for the comparison: three members on loopback. They keep etcd's defaults, so a write is fsynced on a majority before
 * it is acknowledged, the heartbeat interval is 100 ms and the election timeout is 1 s. Delayed links raise both times.
 */
import { messageOf } from '../../src/base/errors.ts';
import type { Address } from '../../src/ports/network.ts';
import { EtcdClient } from '../protocols/etcd-client.ts';
import type { DelayedLinks } from './delayed-links.ts';
import { freeAddresses } from './free-ports.ts';
import type { ServerGroup } from './server-group.ts';
import type { Program } from './server-process.ts';

export const MEMBERS = 3;
const DEFAULT_HEARTBEAT_MS = 100;
const STATUS_TIMEOUT_MS = 5000;
/** etcd keeps every revision. The default quota of 2 GiB would make it reject writes during a long run. */
const QUOTA_BYTES = 8 * 2 ** 30;

export const ETCD: Program = {
  name: 'etcd',
  versionPattern: /etcd Version: (\S+)/,
  installAdvice: 'install the package etcd-server (called etcd on some systems), or see https://etcd.io',
  env: {
    // etcd reads its flags from ETCD_* variables too. The user's could change the measurement, or point at a real cluster.
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('ETCD_'))),
    // etcd 3.4 does not start on arm64 without this.
    ...(process.arch === 'arm64' && { ETCD_UNSUPPORTED_ARCH: 'arm64' }),
  },
};

/** Resolves once the members have elected a leader. */
export async function startEtcd(group: ServerGroup, links?: DelayedLinks): Promise<void> {
  const addresses = await freeAddresses(2 * MEMBERS);
  const members = [];
  for (const [i, client] of addresses.slice(0, MEMBERS).entries()) {
    const peer = addresses[MEMBERS + i]!;
    members.push({
      name: `m${i + 1}`,
      client,
      peer,
      peerUrl: `http://${(await links?.expose(peer)) ?? peer}`,
    });
  }
  const initialCluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
  for (const { name, client, peer, peerUrl } of members) {
    await group.add(client, (data) => [
      `--name=${name}`,
      `--data-dir=${data}`,
      `--listen-client-urls=http://${client}`,
      `--advertise-client-urls=http://${client}`,
      `--listen-peer-urls=http://${peer}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=${initialCluster}`,
      `--quota-backend-bytes=${QUOTA_BYTES}`,
      ...(links === undefined ? [] : timingFlags(links.roundTripMs)),
      '--logger=zap',
      '--log-level=error',
    ]);
  }
  await leaderOf(group);
}

/** One round trip and ten, as https://etcd.io/docs/v3.5/tuning advises, but no less than the defaults. */
export function timingFlags(roundTripMs: number): string[] {
  const heartbeatMs = Math.max(roundTripMs, DEFAULT_HEARTBEAT_MS);
  return [`--heartbeat-interval=${heartbeatMs}`, `--election-timeout=${10 * heartbeatMs}`];
}

/** The client address of the current leader. Waits for an election in progress. */
export async function leaderOf(group: ServerGroup): Promise<Address> {
  let leader: Address | undefined;
  await group.untilReady(async () => {
    let client: EtcdClient | undefined;
    try {
      client = await EtcdClient.connect(group.addresses, STATUS_TIMEOUT_MS, group.shell);
      leader = await client.leader();
      return leader === undefined ? 'no leader is elected' : undefined;
    } catch (error) {
      return messageOf(error);
    } finally {
      client?.close();
    }
  });
  return leader!;
}
