/** Rules of long outages (`src/docs/outages.md`). */
import { PeerLink } from '../../../src/links/peer-link.ts';
import { Agreement } from '../../../src/membership/agreement.ts';
import type { Absence } from '../../../src/membership/config/absence.ts';
import type { ClusterConfig } from '../../../src/membership/config/cluster-config.ts';
import { Excusal } from '../../../src/replication/absence/excusal.ts';
import { MemberReturn } from '../../../src/replication/absence/member-return.ts';
import { Resync } from '../../../src/replication/absence/resync.ts';
import { AntiEntropyHandlers } from '../../../src/replication/anti-entropy/handlers.ts';
import { RecordMover } from '../../../src/replication/anti-entropy/record-mover.ts';
import { HintReceiver } from '../../../src/replication/hints/hint-receiver.ts';
import { BARRIER } from '../../../src/replication/recovery/recovery-reports.ts';
import { KeyPromises } from '../../../src/replication/replica/acceptor/key-promises.ts';
import { Votes } from '../../../src/replication/replica/votes.ts';
import { TombstoneCollector } from '../../../src/replication/tombstones/tombstone-collector.ts';
import { SlotWatermarks } from '../../../src/storage/due/slot-watermarks.ts';
import type { PeerRpc } from '../../../src/wire/peer-rpc.ts';
import * as scripts from '../outages/scripts.ts';
import { SHORT } from './checked-bugs.ts';
import { simulated } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';

const READ = /^a read returns the deleted value/;
const SPREAD = /^the deleted value is at [ab]/;
const KEPT = /^the deleted value is at [ce]$/;
const LOST = /^a committed write is lost/;
const STUCK = /^the member keeps its mark/;

const ONE_OUTAGE = simulated({
  ...SHORT,
  outages: true,
  faults: [],
  clients: 1,
  thinkMs: 1000,
  changeEveryMs: 0,
  virtualSeconds: 20,
});

type Change = (config: ClusterConfig) => ClusterConfig;

/** Replaces every change of the configuration that a node proposes. */
function proposing(replace: (config: ClusterConfig, change: Change) => ClusterConfig): () => void {
  const { change } = Agreement.prototype;
  return patch(Agreement.prototype, {
    change(proposed, lost) {
      return change.call(
        this,
        (config, ...rest) => replace(config, (base) => proposed(base, ...rest) ?? base),
        lost,
      );
    },
  });
}

/** The configuration with another mark for c, the absent member of the scripts. */
function withMark(config: ClusterConfig, absence: Absence | undefined): ClusterConfig {
  const members = config.members.map((member) => {
    const { absence: _, ...unmarked } = member;
    return member.name === 'c' ? { ...unmarked, ...(absence && { absence }) } : member;
  });
  return { ...config, members };
}

const markOf = ({ members }: ClusterConfig) => members.find(({ name }) => name === 'c')?.absence;

const BUGS: readonly PlantedBug[] = [
  {
    name: 'nobody is excused',
    run: ONE_OUTAGE,
    violation: /^outages: no tombstone was collected/,
    plant: () => patch(Excusal.prototype, { onTick() {} }),
  },
  {
    name: 'the member never clears its mark',
    run: ONE_OUTAGE,
    violation: /^outages: \w keeps its absence mark/,
    plant: () =>
      proposing((config, change) => {
        const next = change(config);
        return config.members.some(({ absence }, i) => absence && !next.members[i]!.absence) ? config : next;
      }),
  },
  {
    name: 'a resync drops nothing',
    run: ONE_OUTAGE,
    violation: /^(convergence|linearizability): .* doomed\d/,
    plant: () => patch(Resync.prototype, { deadUpTo: () => 0 }),
  },
  {
    name: 'excusing a member fences nothing',
    run: scripts.unawareMember,
    violation: READ,
    plant: () =>
      proposing((config, change) => {
        const next = change(config);
        return markOf(next) && !markOf(config)
          ? { ...next, since: config.since ?? next.since!.map(() => config.epoch) }
          : next;
      }),
  },
  {
    name: 'peers accept the records of a marked member',
    run: scripts.unawareMember,
    violation: SPREAD,
    plant() {
      const { onPush } = AntiEntropyHandlers.prototype;
      return patch(AntiEntropyHandlers.prototype, {
        onPush(_, request) {
          return onPush.call(this, 'unmarked', request);
        },
      });
    },
  },
  {
    name: 'peers accept the hints of a marked member',
    run: scripts.memberHoldsAHint,
    violation: SPREAD,
    plant() {
      const { onOffer, onHint } = HintReceiver.prototype;
      return patch(HintReceiver.prototype, {
        onOffer(holder, request) {
          return onOffer.call(this, `unmarked ${holder}`, request);
        },
        onHint(holder, request) {
          return onHint.call(this, `unmarked ${holder}`, request);
        },
      });
    },
  },
  {
    name: 'a member that is behind votes',
    run: scripts.memberStaysBehind,
    violation: READ,
    plant() {
      const { onSlot } = Votes.prototype;
      return patch(Votes.prototype, {
        onSlot(slot) {
          const vote = onSlot.call(this, slot);
          return vote === 'behind' ? 'granted' : vote;
        },
      });
    },
  },
  {
    name: 'a member that is behind serves records',
    run: scripts.memberStaysBehind,
    violation: SPREAD,
    plant: () => patch(AntiEntropyHandlers.prototype, { isBehind: () => false }),
  },
  {
    name: 'only the leader stores the exclusion',
    run: scripts.returnFromTheFollower,
    violation: KEPT,
    plant: () => patch(TombstoneCollector.prototype, { onExclude: async ({ slots }) => ({ slots }) }),
  },
  {
    name: 'a recovering replica inherits no exclusion',
    run: scripts.returnFromARecoveredOwner,
    violation: KEPT,
    plant() {
      const { inherit } = SlotWatermarks.prototype;
      return patch(SlotWatermarks.prototype, {
        inherit(slot, watermark) {
          inherit.call(this, slot, watermark);
        },
      });
    },
  },
  {
    name: 'rounds leave out a returning member',
    run: scripts.stillReturning,
    violation: KEPT,
    plant() {
      const { enter } = MemberReturn.prototype;
      return patch(MemberReturn.prototype, {
        enter(placement) {
          const absences = placement.absences as Map<string, Absence>;
          for (const [name, absence] of absences) absences.set(name, { ...absence, returning: 0 });
          enter.call(this, placement);
        },
      });
    },
  },
  {
    name: 'a source reports before it has the configuration of the return',
    run: scripts.sourcesLearnLate,
    violation: KEPT,
    plant() {
      const { call } = PeerLink.prototype;
      return patch(PeerLink.prototype, {
        call<Q, R>(rpc: PeerRpc<Q, R>, request: Q, timeoutMs: number) {
          const sent =
            rpc.type === BARRIER.type
              ? { ...request, epoch: (request as { epoch: number }).epoch - 1 }
              : request;
          return (call<Q, R>).call(this, rpc, sent, timeoutMs);
        },
      });
    },
  },
  {
    name: 'a resync counts after a second excusal',
    run: scripts.excusedAgain,
    violation: KEPT,
    plant: () =>
      proposing((config, change) => {
        const [next, mark] = [change(config), markOf(config)];
        if (next !== config || mark === undefined) return next;
        const forged = change(withMark(config, { ...mark, epoch: mark.epoch - 1 }));
        return forged.epoch === config.epoch ? config : forged;
      }),
  },
  {
    name: 'an exclusion from an earlier absence counts',
    run: scripts.halfExcluded,
    violation: LOST,
    plant: () => patch(Resync.prototype, { deadUpTo: (_, { horizon }) => horizon }),
  },
  {
    name: 'an older tombstone saves a record',
    run: scripts.halfCollected,
    violation: /^the replicas never agree/,
    plant: () => patch(RecordMover.prototype, { deletedOnPeer: async () => [] }),
  },
  {
    name: 'the source does not vouch for its listing',
    run: scripts.sourceLosesData,
    violation: LOST,
    plant: () => patch(AntiEntropyHandlers.prototype, { vouchFor: () => ({ vouched: true }) }),
  },
  {
    name: 'the member changes its mark before it fsyncs',
    run: scripts.powerLossAfterTheCopy,
    violation: KEPT,
    plant: () => patch(Resync.prototype, { async makeDurable() {} }),
  },
  {
    name: 'the member waits for a slot that all others have lost',
    run: scripts.allOthersLoseData,
    violation: STUCK,
    plant: () => patch(Resync.prototype, { keepLastCopies() {} }),
  },
  {
    name: 'a majority of owners is marked',
    run: scripts.secondAbsence,
    violation: STUCK,
    plant: () =>
      proposing((config, change) => {
        const next = change(config);
        if (next !== config) return next;
        const forged = change(withMark(config, undefined));
        return forged.epoch === config.epoch || markOf(forged) ? config : withMark(forged, markOf(config));
      }),
  },
  {
    name: 'the member votes with a record that it copied below its promise',
    run: scripts.copyBelowAPromise,
    violation: /^a committed write is lost: new, then old\+/,
    plant: () => patch(KeyPromises.prototype, { onVotingStarted() {} }),
  },
];

export const ABSENCE_BUGS: readonly PlantedBug[] = BUGS.map((bug) => ({
  ...bug,
  name: `long outage: ${bug.name}`,
}));
