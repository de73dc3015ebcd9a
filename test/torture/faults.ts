/**
 * The faults, and the schedule that a seed makes of them. At most one node is down, paused or without its data at a time, and the
 * cluster recovers before the next fault. Many durations are just above the half second after which a request is retried.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isClient } from '../../cli/dev/proxy/dialler.ts';
import type { Random } from '../../src/ports/random.ts';
import type { Heal, Route } from '../support/fault-proxy.ts';
import type { ProxiedCluster } from '../support/proxied-cluster.ts';

export interface Fault {
  readonly description: string;
  /** It harms several nodes, or one node several times. */
  readonly hasSeveralFailures?: true;
  /** Resolves when the fault has ended. The cluster may still be recovering. */
  inject(cluster: ProxiedCluster): Promise<void>;
}

interface Draw {
  /** Two different members. */
  readonly node: string;
  readonly other: string;
  /** The schedule's own list, which a join or a leave updates. */
  readonly members: string[];
  readonly unusedName: string;
  pick(...durationsMs: number[]): number;
}

export const NODES_AT_START = 4;

export const requestsTo =
  (node: string): Route =>
  (from, to) =>
    isClient(from) && to === node;
export const repliesOf =
  (node: string): Route =>
  (from, to) =>
    from === node && isClient(to);
export const toPeersOf =
  (node: string): Route =>
  (from, to) =>
    from === node && !isClient(to);

/** One round of the schedule, in random order. */
const ROUND = [
  pause,
  pause,
  delayToPeers,
  delayAllPeers,
  holdRequests,
  holdLink,
  holdOverRestart,
  dropReplies,
  reset,
  kill,
  wipe,
  joinOrLeave,
  joinOrLeave,
];

/** So many faults at the start of any schedule include every kind. */
export const FAULTS_PER_ROUND = ROUND.length;

/** An endless sequence that depends only on `random`. */
export function* faultSchedule(random: Random): Generator<Fault, never> {
  const members = Array.from({ length: NODES_AT_START }, (_, i) => `n${i + 1}`);
  let highest = NODES_AT_START;
  const pick = (...choices: number[]) => choices[random.below(choices.length)]!;
  for (;;)
    for (const make of shuffled(ROUND, random)) {
      const [node, other] = shuffled(members, random) as [string, string];
      const unusedName = `n${highest + 1}`;
      yield make({ node, other, members, unusedName, pick });
      if (members.includes(unusedName)) highest++;
    }
}

function pause({ node, pick }: Draw): Fault {
  const ms = pick(600, 700, 1200, 3000);
  return {
    description: `pause ${node} for ${ms} ms`,
    inject({ real }) {
      real.node(node).signal('SIGSTOP');
      return healAfter(ms, () => real.node(node).signal('SIGCONT'));
    },
  };
}

/** The node's records reach `other` by read repair before they reach the remaining replicas. */
function delayToPeers({ node, other, pick }: Draw): Fault {
  const ms = pick(600, 900);
  const route: Route = (from, to) => toPeersOf(node)(from, to) && to !== other;
  return {
    description: `delay ${node} to all peers but ${other} by ${ms} ms`,
    inject: ({ proxy }) => healAfter(1500, proxy.delay(route, ms)),
  };
}

/** Successive attempts of a request each reach only their own coordinator. */
function delayAllPeers({ pick }: Draw): Fault {
  const ms = pick(300, 600, 1100);
  const route: Route = (from, to) => !isClient(from) && !isClient(to);
  return {
    description: `delay all peer traffic by ${ms} ms`,
    hasSeveralFailures: true,
    inject: ({ proxy }) => healAfter(1200, proxy.delay(route, ms)),
  };
}

/** First attempts arrive long after their retries have completed. */
function holdRequests({ node, pick }: Draw): Fault {
  const ms = pick(700, 2500, 12_000);
  return {
    description: `hold client requests to ${node} for ${ms} ms`,
    inject: ({ proxy }) => healAfter(ms, proxy.hold(requestsTo(node))),
  };
}

function holdLink({ node, pick }: Draw): Fault {
  const ms = pick(700, 1500, 3000);
  return {
    description: `hold ${node} to its peers for ${ms} ms`,
    inject: ({ proxy }) => healAfter(ms, proxy.hold(toPeersOf(node))),
  };
}

/** A replica loses its memory between a retry and the first attempt. */
function holdOverRestart({ node, other }: Draw): Fault {
  return {
    description: `hold client requests to ${node} while ${other} restarts`,
    async inject(cluster) {
      const release = cluster.proxy.hold(requestsTo(node));
      await sleep(800);
      await cluster.stop(other, 'SIGKILL');
      await cluster.start(other);
      await healAfter(1000, release);
    },
  };
}

function dropReplies({ node, pick }: Draw): Fault {
  const ms = pick(100, 700);
  return {
    description: `drop replies of ${node} for ${ms} ms`,
    inject: ({ proxy }) => healAfter(ms, proxy.drop(repliesOf(node))),
  };
}

function reset({ node }: Draw): Fault {
  return {
    description: `reset all connections of ${node}, 5 times`,
    hasSeveralFailures: true,
    async inject({ proxy }) {
      for (let i = 0; i < 5; i++) await healAfter(153, () => proxy.reset((from) => from === node));
    },
  };
}

function kill({ node, pick }: Draw): Fault {
  const ms = pick(0, 1000);
  return {
    description: `kill ${node} and restart it after ${ms} ms`,
    async inject(cluster) {
      await cluster.stop(node, 'SIGKILL');
      await sleep(ms);
      await cluster.start(node);
    },
  };
}

/** A replica loses its disk between a retry and the first attempt. */
function wipe({ node, other }: Draw): Fault {
  return {
    description: `wipe ${node} while client requests to ${other} are held`,
    async inject(cluster) {
      const release = cluster.proxy.hold(requestsTo(other));
      await sleep(700);
      await cluster.stop(node, 'SIGKILL');
      await cluster.wipe(node);
      await cluster.start(node);
      await healAfter(1000, release);
    },
  };
}

function joinOrLeave({ node, members, unusedName }: Draw): Fault {
  if (members.length === NODES_AT_START) {
    members.push(unusedName);
    return { description: `join ${unusedName}`, inject: (cluster) => cluster.start(unusedName) };
  }
  members.splice(members.indexOf(node), 1);
  return { description: `leave ${node}`, inject: (cluster) => cluster.leave(node) };
}

async function healAfter(ms: number, heal: Heal): Promise<void> {
  await sleep(ms);
  heal();
}

export function shuffled<T>(items: readonly T[], random: Random): T[] {
  const left = [...items];
  return items.map(() => left.splice(random.below(left.length), 1)[0]!);
}
