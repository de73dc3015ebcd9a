/** Rules by which the members agree on the next configuration, tested on configuration acceptors alone. */

import { Handshake } from '../../../src/links/handshake.ts';
import { Agreement } from '../../../src/membership/agreement.ts';
import { compareBallots, type Vote } from '../../../src/membership/ballot.ts';
import { ClusterState } from '../../../src/membership/cluster-state.ts';
import {
  type ClusterConfig,
  type Member,
  memberNamed,
} from '../../../src/membership/config/cluster-config.ts';
import { acceptorsByZone } from '../../../src/membership/config/config-acceptors.ts';
import type { Body } from '../../../src/wire/body.ts';
import { agree, agreeDuringUpgrade } from '../../membership/acceptors/agree.ts';
import * as plots from '../../membership/acceptors/plots.ts';
import { finder } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';
import { FORKED_CONFIG } from './violations.ts';

const ACCEPTORS = finder('explorer', agree);
const after = (plot: plots.Plot) => finder('explorer', (seed) => agree(seed, plot), plot);
/** Acceptors reject a configuration of the wrong epoch, so mixing up instances blocks changes and forks nothing. */
const NO_PROGRESS = /is asked for a change, and says: .*CONFIG_ACCEPT/;

const promisesForgotten: PlantedBug = {
  name: 'an acceptor forgets its vote',
  run: ACCEPTORS,
  violation: FORKED_CONFIG,
  plant: () => patch(ClusterState.prototype, { vote: undefined }),
};

const saidEarly: PlantedBug = {
  name: 'an acceptor replies before its vote is durable',
  run: after(plots.acceptedAndForgotten),
  violation: FORKED_CONFIG,
  plant() {
    const { recordVote: cast } = ClusterState.prototype;
    return patch(ClusterState.prototype, {
      async recordVote(promised, accepted) {
        void cast.call(this, promised, accepted);
      },
    });
  },
};

/** @param said rewrites the accepted proposal that an acceptor reports. */
function saying(said: (accepted: Body) => Body): () => () => void {
  return () => {
    const { onPrepare } = Agreement.prototype;
    return patch(Agreement.prototype, {
      async onPrepare(body) {
        const { accepted, ...answer } = await onPrepare.call(this, body);
        return accepted === undefined ? answer : { ...answer, ...said({ ...accepted }) };
      },
    });
  };
}

const acceptedUnsaid: PlantedBug = {
  name: 'an acceptor does not report the configuration that it has accepted',
  run: ACCEPTORS,
  violation: FORKED_CONFIG,
  plant: saying(() => ({})),
};

const anyAccepted: PlantedBug = {
  name: 'a proposer adopts any accepted configuration, not that of the highest ballot',
  run: after(plots.acceptedOnBothSides),
  violation: FORKED_CONFIG,
  plant: saying((accepted) => ({ accepted: { ...accepted, ballot: { round: 1, by: '' } } })),
};

const lowerAccepted: PlantedBug = {
  name: 'an acceptor accepts a ballot below its promise',
  run: ACCEPTORS,
  violation: FORKED_CONFIG,
  plant() {
    const { recordVote: cast } = ClusterState.prototype;
    const restoreAgreement = patch(Agreement.prototype, { mayAccept: () => true });
    // The acceptor keeps its higher promise: lowering it would only trip the assertion in `cast`.
    const restoreState = patch(ClusterState.prototype, {
      recordVote(ballot, accepted) {
        const promised = this.vote?.promised ?? ballot;
        return cast.call(this, compareBallots(ballot, promised) < 0 ? promised : ballot, accepted);
      },
    });
    return () => {
      restoreState();
      restoreAgreement();
    };
  },
};

/** @param wrong overrides fields of the electorate. */
function deciding(wrong: Partial<ReturnType<Agreement['electorate']>>): () => () => void {
  return () => {
    const { electorate } = Agreement.prototype;
    return patch(Agreement.prototype, {
      electorate(base, gone) {
        return { ...electorate.call(this, base, gone), ...wrong };
      },
    });
  };
}

const fewDecide: PlantedBug = {
  name: 'one acceptor is a quorum',
  run: ACCEPTORS,
  violation: FORKED_CONFIG,
  plant: deciding({ needed: 1 }),
};

const effectBeforeDecision: PlantedBug = {
  name: 'an acceptor adopts a configuration that is accepted but not chosen',
  run: ACCEPTORS,
  violation: FORKED_CONFIG,
  plant() {
    const { recordVote: cast } = ClusterState.prototype;
    return patch(ClusterState.prototype, {
      async recordVote(promised, accepted) {
        await cast.call(this, promised, accepted);
        if (accepted !== undefined) await this.adopt(accepted.config);
      },
    });
  },
};

const anyInstance: PlantedBug = {
  name: 'an acceptor votes in an instance that has ended',
  run: ACCEPTORS,
  violation: NO_PROGRESS,
  plant: () => patch(Agreement.prototype, { isInInstanceAfter: () => true }),
};

const oldVoteCounts: PlantedBug = {
  name: 'the vote of an acceptor carries over to the next epoch',
  run: ACCEPTORS,
  violation: NO_PROGRESS,
  plant() {
    const { recordVote: cast } = ClusterState.prototype;
    const votes = new WeakMap<ClusterState, Vote>();
    return patch(ClusterState.prototype, {
      recordVote(promised, accepted) {
        votes.set(this, { epoch: this.epoch + 1, promised, ...(accepted === undefined ? {} : { accepted }) });
        return cast.call(this, promised, accepted);
      },
      get vote() {
        return votes.get(this);
      },
    });
  },
};

const lostDiskDecides: PlantedBug = {
  name: 'an acceptor that has lost its disk votes under its old identity',
  run: after(plots.decidedAndForgotten),
  violation: FORKED_CONFIG,
  plant: () =>
    patch(Handshake.prototype, {
      findMember: ({ name, identity, address }) =>
        ({ name, identity, address, weight: 0, zone: '' }) as Member,
      isReplaced: () => false,
      welcomeProblem: () => undefined,
    }),
};

const nobodyAsked: PlantedBug = {
  name: 'a minority of surviving acceptors decides without asking the other members',
  run: after(plots.decidedByTheLost),
  violation: FORKED_CONFIG,
  plant: deciding({ isMajority: true }),
};

const spreadWithoutLevel: PlantedBug = {
  name: 'upgraded nodes spread the acceptors over zones without waiting for the feature level',
  run: finder('explorer', (seed) => agreeDuringUpgrade(seed, plots.askedOnBothSides)),
  violation: FORKED_CONFIG,
  plant() {
    const { electorate } = Agreement.prototype;
    return patch(Agreement.prototype, {
      electorate(base, lost) {
        const acceptors = acceptorsByZone(base.members).map(({ name }) => name);
        return electorate.call(this, { ...base, acceptors }, lost);
      },
    });
  },
};

/** @param numbered what becomes of each configuration that follows another one. */
function numbering(
  numbered: (next: ClusterConfig, before: ClusterConfig) => ClusterConfig,
): () => () => void {
  return () => {
    const { change } = Agreement.prototype;
    return patch(Agreement.prototype, {
      change(wanted, gone) {
        return change.call(
          this,
          (config, isOffered) => {
            const next = wanted(config, isOffered);
            return next === undefined || next === config ? next : numbered(next, config);
          },
          gone,
        );
      },
    });
  };
}

/** Each new member gets the number after the highest that one of the members has. */
export const numbersAgain: PlantedBug = {
  name: 'the number of a removed member is reused',
  run: after(plots.newestReplaced),
  violation: /both have the number/,
  plant: numbering((next) => ({
    ...next,
    numbers: Math.max(...next.members.map(({ number = 0 }) => number)),
  })),
};

export const numberInherited: PlantedBug = {
  name: 'a replacement inherits the number of the lost member',
  run: ACCEPTORS,
  violation: /both have the number/,
  plant: numbering((next, before) => ({
    ...next,
    members: next.members.map((member) => ({ ...member, ...numberOf(memberNamed(before, member.name)) })),
  })),
};

function numberOf(member: Member | undefined): Pick<Member, 'number'> {
  return member?.number === undefined ? {} : { number: member.number };
}

export const AGREEMENT_BUGS: readonly PlantedBug[] = [
  promisesForgotten,
  saidEarly,
  acceptedUnsaid,
  anyAccepted,
  lowerAccepted,
  fewDecide,
  effectBeforeDecision,
  anyInstance,
  oldVoteCounts,
  lostDiskDecides,
  nobodyAsked,
  numbersAgain,
  numberInherited,
  spreadWithoutLevel,
];
