/**
 * The faults under which a tool runs. Unlike those for clients, they begin at a point in the tool's traffic, and most outlast the tool,
 * so that its first attempts arrive after it has reported its result.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Route } from '../../support/fault-proxy.ts';
import type { ProxiedCluster } from '../../support/proxied-cluster.ts';
import { repliesOf, requestsTo, toPeersOf } from '../faults.ts';

export interface ToolFault {
  readonly description: string;
  /** The fault heals after this time even if the tool still runs, because a tool may wait for that. */
  readonly msMax: number;
  /** Takes effect at once. @returns a function that heals the fault, and waits for the traffic that it has delayed. */
  begin(cluster: ProxiedCluster): () => unknown;
}

/** The proxy's name for the Redis server. */
export const REDIS = 'redis';

/** Above the longest timeout of a request. */
const LONG_MS = 15_000;
/** Above the 30 s after which kvcli gives up on a connection to Redis. */
const LONG_FOR_REDIS_MS = 50_000;
/** Above the hold of a flush, and below the default timeout of a request. */
const SHORT_MS = 1500;
/** Above the default timeout of a request. */
const DELAY_MS = 4000;

export const NODE_FAULTS: readonly ((node: string) => ToolFault)[] = [
  (node) => pause(node, LONG_MS),
  (node) => pause(node, SHORT_MS),
  (node) => delay(`client requests to ${node}`, requestsTo(node)),
  (node) => delay(`${node} to its peers`, toPeersOf(node)),
  holdRequests,
  dropReplies,
  kill,
];

export const REDIS_FAULTS = [holdRequests, dropReplies];

function pause(node: string, msMax: number): ToolFault {
  return {
    description: `pause ${node}`,
    msMax,
    begin({ real }) {
      real.node(node).signal('SIGSTOP');
      return () => real.node(node).signal('SIGCONT');
    },
  };
}

function delay(traffic: string, route: Route): ToolFault {
  return {
    description: `delay ${traffic} by ${DELAY_MS} ms`,
    msMax: LONG_MS,
    begin({ proxy }) {
      const heal = proxy.delay(route, DELAY_MS);
      return () => {
        heal();
        return sleep(DELAY_MS);
      };
    },
  };
}

function holdRequests(server: string): ToolFault {
  return {
    description: `hold client requests to ${server}`,
    msMax: server === REDIS ? LONG_FOR_REDIS_MS : LONG_MS,
    begin: ({ proxy }) => proxy.hold(requestsTo(server)),
  };
}

function dropReplies(server: string): ToolFault {
  return {
    description: `drop replies of ${server}`,
    msMax: SHORT_MS,
    begin: ({ proxy }) => proxy.drop(repliesOf(server)),
  };
}

function kill(node: string): ToolFault {
  return {
    description: `kill ${node}`,
    msMax: LONG_MS,
    begin(cluster) {
      const stopped = cluster.stop(node, 'SIGKILL');
      return () => stopped.then(() => cluster.start(node));
    },
  };
}
