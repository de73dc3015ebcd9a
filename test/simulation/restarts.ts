/** Steps around the restart of a node that has lost data, for scenarios and for the runs beyond the tolerated faults. */
import { REMEMBER } from '../../src/replication/recovery/log-history.ts';
import { CHANGE, typeName } from '../../src/wire/message-type.ts';
import { addressOf, type Cluster } from '../support/cluster.ts';
import type { Answer, FrameClient } from '../support/frame-client.ts';
import { MessageWatch } from './transcript.ts';

export function increment(client: FrameClient, key: string): Promise<Answer> {
  return client.call(CHANGE, { op: 'increment' }, key);
}

/** Sets `--join` and `--restored` for the next starts of a node. */
export function setFlags(
  cluster: Cluster,
  name: string,
  flags: { join?: boolean; restored?: boolean },
): void {
  const machine = cluster.machine(name);
  const join = flags.join ? cluster.names.filter((other) => other !== name).map(addressOf) : [];
  machine.options = {
    ...machine.options,
    ...(flags.join === undefined ? {} : { join }),
    ...(flags.restored === undefined ? {} : { restored: flags.restored }),
  };
}

/** Whether a running node votes on all its slots. */
export function isVoting(cluster: Cluster, name: string): boolean {
  return cluster.machine(name).node?.status().state === 'serving';
}

/** Lets time pass until a node sends its log position, to `peer` if one is given. @returns whether it did so in time. */
export async function untilReport(
  cluster: Cluster,
  name: string,
  timeoutMs: number,
  peer?: string,
): Promise<boolean> {
  const { clock, network } = cluster;
  let isSent = false;
  const watch = new MessageWatch({
    onMessage(from, to, what) {
      isSent ||= from === name && to === (peer ?? to) && what.startsWith(`${typeName(REMEMBER.type)} `);
    },
  });
  network.onWrite = (socket, bytes) => {
    if (socket.host === name) watch.onWrite(socket, bytes);
  };
  await clock.runUntil(clock.monotonicMs() + timeoutMs, () => isSent);
  network.onWrite = undefined;
  return isSent;
}
