/** Looks once a second how full the tables of every running node are, and says how full the load may make them. */

import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import { SLOT_COUNT } from '../../src/ring/slot.ts';
import type { Cluster } from '../support/cluster.ts';
import { findLasting, type GaugeSample, type Gauges, type Growth } from './checkers/growth.ts';
import { FIELD_CLIENTS } from './fields/workload.ts';
import { FLUSH_CLIENTS } from './flushes.ts';
import type { History } from './history.ts';
import type { Keys } from './keys.ts';
import { LIST_CLIENTS } from './list-client.ts';
import { LISTING_CLIENTS } from './listings/workload.ts';
import type { SimulationOptions } from './options.ts';
import { PIPELINE_CLIENTS } from './pipelines/workload.ts';
import { PUBSUB_CLIENTS } from './publishers.ts';
import { QUEUE_CLIENTS } from './queues/workload.ts';
import { RENEWING_CLIENTS } from './renewals.ts';
import { RETIRING_CLIENTS } from './retirements.ts';
import { SHORT_WORKLOADS } from './short-workloads.ts';
import { GROUPS } from './transactions/groups.ts';
import { TRANSACTION_CLIENTS } from './transactions/workload.ts';
import { WATCHERS } from './watches.ts';
import { BATCH_MAX } from './workload.ts';

const EVERY_MS = 1000;
/** Longer than a commit, and out of step with a node's periodic work. */
const RESAMPLE_MS = 170;
/** How often a client may have asked for the same while no node answered. */
const ROUNDS_MAX = 2;
/** The same, of a replica whose slow disk ends a log and begins the next: ten calls of the disk come before any write. */
const ROUNDS_OF_LOG_MAX = 4;
/** How long those calls may take. The other replicas serve the clients meanwhile. */
const SLOW_COMMIT_MS = 6000;
/** The promises and records of a transaction on four keys. */
const WRITES_OF_OPERATION_MAX = 20;
/** Keys and values are short, but for those of large keys. */
const REQUEST_BYTES_MAX = 100;
/** An upload, a copy or a step of the sweep queues a whole tree of tiny pages. */
const TREE_PAGES_MAX = 1000;
const PAGE_BYTES = 128;
const OUTBOX_BYTES_MAX = 64 * 1024;
/** Gossip, probes, comparisons and hints that a link waits for until it is given up. */
const CALLS_OF_LINK_MAX = 40;
/** Of all these, when nothing is wrong. */
const CALLS_MAX = 6;
/** The tick, the sweep of requests, the next sync, an attempt to reopen the storage. */
const TIMERS_OF_NODE_MAX = 8;
/** While the cluster changes: one waits to propose again, one to copy on, one to see how far the others are. */
const TIMERS_OF_CHANGE_MAX = 3;

export class GaugeWatch {
  readonly #cluster: Cluster;
  readonly #during: GaugeSample[] = [];
  #before: readonly GaugeSample[] = [];
  #isOn = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The load begins now. */
  start(): void {
    this.#before = this.#take(this.#cluster.names);
    this.#isOn = true;
    this.#plan();
  }

  /** The load has gone: every gauge must be back at its baseline. A sample that meets a batch of background work is repeated. */
  async finish(limits: Gauges): Promise<Growth> {
    this.#isOn = false;
    const growth = {
      before: this.#before,
      during: this.#during,
      after: this.#take(this.#cluster.names),
      limits,
      slack: slackOf(limits),
    };
    if (findLasting(growth).length === 0) return growth;
    await this.#cluster.run(RESAMPLE_MS);
    return { ...growth, after: [...growth.after, ...this.#take(this.#cluster.names)] };
  }

  #plan(): void {
    this.#cluster.clock.setTimer(EVERY_MS, () => {
      if (!this.#isOn) return;
      this.#during.push(...this.#take(this.#cluster.names));
      this.#plan();
    });
  }

  #take(names: readonly string[]): GaugeSample[] {
    const atMs = this.#cluster.clock.monotonicMs();
    return names.flatMap((node) => {
      const gauges = this.#cluster.gauges(node);
      return gauges === undefined ? [] : [{ atMs, node, gauges }];
    });
  }
}

/** What the clients of a run can explain. It does not grow with the length of the run: longer ones are stricter. */
export function limitsOf(options: SimulationOptions, keys: Keys, history: History): Gauges {
  const { nodes } = options;
  const clients =
    options.clients +
    (options.shortWorkloads ?? []).reduce((sum, name) => sum + SHORT_WORKLOADS[name].CLIENTS, 0) +
    (options.outages ? 1 : 0) +
    (options.evictions ? 1 : 0) +
    (options.retiredKeys ? RETIRING_CLIENTS : 0) +
    (options.renewals ? RENEWING_CLIENTS : 0) +
    (options.pagedStrings ? 1 : 0) +
    (options.flushes ? FLUSH_CLIENTS : 0) +
    (options.transactions ? TRANSACTION_CLIENTS : 0) +
    (options.queues ? QUEUE_CLIENTS : 0) +
    (options.pubsub ? PUBSUB_CLIENTS : 0) +
    (options.pipelines ? PIPELINE_CLIENTS : 0) +
    (options.fields ? FIELD_CLIENTS : 0) +
    (options.ordered ? LISTING_CLIENTS : 0) +
    (options.watch ? WATCHERS + LIST_CLIENTS : 0);
  const perKey = keys.stored.length;
  // A client gives up and asks again, elsewhere or there, while a node that stalls has not seen what it asked first.
  const asked = clients * BATCH_MAX * ROUNDS_MAX;
  const writesOfClient = BATCH_MAX * ROUNDS_OF_LOG_MAX;
  const written = clients * writesOfClient;
  // Each step of a transaction logs a promise before its record.
  const promised = options.transactions ? TRANSACTION_CLIENTS * writesOfClient : 0;
  // A client works on one large value at a time; the last reads ask for all of them at once.
  const large =
    (clients * ROUNDS_MAX + keys.large.length) * options.largeBytes * Math.sign(keys.large.length);
  // A read of several locked keys waits for each with a timer.
  const blocked = options.transactions
    ? TRANSACTION_CLIENTS * Math.max(...GROUPS.map((group) => group.keys.length))
    : 0;
  const pages = options.pages ? TRANSACTION_CLIENTS * TREE_PAGES_MAX : 0;
  const recent = history.mostWithin(2 * REQUEST_TIMEOUT_MS_MAX);
  // No run's load reaches the default limit of a replica's backlog. A lowered limit must hold without this allowance.
  const backlog =
    options.faults.includes('slow-disk') && options.limits?.diskBacklog === undefined
      ? history.mostWithin(SLOW_COMMIT_MS) * WRITES_OF_OPERATION_MAX
      : 0;
  return {
    requestsInFlight: asked + perKey,
    requestBytes: (asked + perKey) * REQUEST_BYTES_MAX + large + pages * PAGE_BYTES,
    rememberedVersions: Math.ceil(recent / 4) + perKey,
    answersWaiting: written + perKey * nodes + backlog,
    heldKeys: asked,
    heldGroups: written + backlog,
    commitsQueued: written + promised + perKey * nodes + pages + backlog,
    outboxBytes: nodes * OUTBOX_BYTES_MAX + large * options.replicas + pages * PAGE_BYTES,
    pendingCalls: nodes * (clients + CALLS_OF_LINK_MAX),
    // A scan that not enough members answered waits a moment before it asks again.
    timers:
      TIMERS_OF_NODE_MAX +
      nodes +
      clients +
      blocked +
      // Each step that a mishap delays has a timer.
      (options.mishaps ? asked : 0) +
      (options.changeEveryMs > 0 || options.outages ? TIMERS_OF_CHANGE_MAX : 0),
    slotsWithoutVote: SLOT_COUNT,
    clientsWaiting: ROUNDS_MAX * (nodes + clients),
    sockets: ROUNDS_MAX * (nodes + clients),
  };
}

/** Requests that a node may have in flight without clients: it settles what has expired, and fetches what is damaged. */
const OWN_REQUESTS_MAX = 5;

/** What comes and goes without clients, and versions, which are forgotten only when others are remembered. */
function slackOf({ rememberedVersions }: Gauges): Gauges {
  return {
    requestsInFlight: OWN_REQUESTS_MAX,
    requestBytes: OWN_REQUESTS_MAX * REQUEST_BYTES_MAX,
    answersWaiting: OWN_REQUESTS_MAX,
    rememberedVersions: rememberedVersions!,
    commitsQueued: 2,
    pendingCalls: CALLS_MAX,
    timers: 3,
  };
}
