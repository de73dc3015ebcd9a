/**
 * Leaves promises outstanding, as a proposer does that fails after its prepare round. A real promise ends within a round trip, so few
 * restarts, recoveries and moves would meet one.
 */
import type { NodeParts } from '../../src/node/node-parts.ts';
import { pause } from '../../src/ports/pause.ts';
import { hasSelf } from '../../src/replication/peer.ts';
import { ReplicaClient } from '../../src/replication/replica/replica-client.ts';
import { hashedKey } from '../../src/ring/key-ref.ts';
import { slotOf } from '../../src/ring/slot.ts';
import { chainNode, formatVersion, NO_VERSION, numberedNode } from '../../src/version/version.ts';
import type { Cluster } from '../support/cluster.ts';
import { randomStream } from '../support/random-stream.ts';
import { pick } from './fault.ts';
import type { WorkloadContext } from './workload.ts';

const EVERY_MS_MAX = 1200;
/** The share of the replicas that a prepare request reaches. */
const REACHED_SHARE = 0.75;

class GoneProposer extends ReplicaClient {
  override onReply(): void {}
}

/** The node's parts, if it can take a request now. */
export function serving(cluster: Cluster, name: string): NodeParts[] {
  const { node, parts, clock } = cluster.machine(name);
  // A stopping node closes its links before its storage.
  const isReachable = !clock.isPaused && parts?.committer.isClosing === false;
  return isReachable && node?.status().state === 'serving' ? [parts] : [];
}

export async function abandonPromises(context: WorkloadContext): Promise<void> {
  const { cluster, keys, options, transcript, endMs } = context;
  const random = randomStream(options.seed, 'abandoned promises');
  for (; cluster.clock.monotonicMs() < endMs; await pause(cluster.clock, random.next() * EVERY_MS_MAX)) {
    const name = pick(cluster.names, random);
    const key = pick([...keys.cold, ...keys.retired, ...keys.brief], random);
    const [proposer] = serving(cluster, name);
    const number = proposer?.state.me?.number;
    if (proposer === undefined || number === undefined) continue;
    const ballot = { time: proposer.hybridClock.issue(0), node: chainNode(numberedNode(number))! };
    if (ballot.time === 0) continue;
    const ref = hashedKey(proposer.links.hasher, Buffer.from(key));
    const slot = slotOf(ref.hashHi);
    transcript.tell(`proposer@${name}`, `abandon ${formatVersion(ballot)} for ${key}`);
    for (const { coordinator, hybridClock, replica } of cluster.names.flatMap((each) =>
      serving(cluster, each),
    )) {
      const isAdmitted = coordinator.admits(slot, proposer.coordinator.placement.since(slot));
      if (!isAdmitted || !hasSelf(coordinator.placement.owners(slot)) || random.next() > REACHED_SHARE)
        continue;
      hybridClock.observe(ballot.time);
      replica.inbox.promise(ref, ballot, NO_VERSION, undefined, new GoneProposer(), 0);
    }
  }
}
