/** Helpers for virtual clusters whose nodes restart at other addresses, or on copies of their disks. */
import type { NodeOptions } from '../../src/node/options.ts';
import type { Cluster } from './cluster.ts';
import { brief } from './frame-client.ts';

/** Sets options for a machine's next start. */
export function configure(cluster: Cluster, machine: string, options: Partial<NodeOptions>): void {
  cluster.machine(machine).options = { ...cluster.machine(machine).options, ...options };
}

/** Adds a machine with the name of `original` and a copy of its disk. */
export function addCopy(
  cluster: Cluster,
  original: string,
  machine: string,
  options: Partial<NodeOptions> = {},
): void {
  cluster.add(machine, { name: original, ...options });
  cluster.disk(machine).copyFrom(cluster.disk(original));
}

export function startAll(cluster: Cluster, machines: readonly string[]): Promise<unknown> {
  return cluster.until(Promise.all(machines.map((machine) => cluster.start(machine))));
}

/** The members' addresses in the configuration of a running node. */
export function addressesAt(cluster: Cluster, machine: string): string {
  return (cluster.machine(machine).node?.config?.members ?? []).map(({ address }) => address).join(' ');
}

/** Waits until each of these nodes has exactly these addresses in its configuration. */
export function agreeOn(cluster: Cluster, machines: readonly string[], addresses: string): Promise<void> {
  return cluster.eventually(() => machines.every((machine) => addressesAt(cluster, machine) === addresses));
}

/** Retries a write until a majority has accepted it. */
export async function write(cluster: Cluster, machine: string, key: string, value: string): Promise<void> {
  const client = cluster.client(machine);
  await cluster.eventually(async () => brief(await cluster.until(client.set(key, value))) === 'done');
  client.close();
}

export async function read(cluster: Cluster, machine: string, key: string): Promise<string> {
  const client = cluster.client(machine);
  const reply = brief(await cluster.until(client.get(key)));
  client.close();
  return reply;
}
