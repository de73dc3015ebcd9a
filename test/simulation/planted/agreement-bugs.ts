/** Rules by which the members agree on the next configuration, seen where nothing but that takes place. */

import { Agreement } from '../../../src/membership/agreement.js';
import { compareBallots, type Vote } from '../../../src/membership/ballot.js';
import { type ClusterConfig, type Member, memberNamed } from '../../../src/membership/cluster-config.js';
import { ClusterState } from '../../../src/membership/cluster-state.js';
import { acceptorsByZone } from '../../../src/membership/config-acceptors.js';
import { Handshake } from '../../../src/node/links/handshake.js';
import type { Body } from '../../../src/wire/body.js';
import { agree, agreeDuringUpgrade } from '../../membership/acceptors/agree.js';
import { type Finder, type PlantedBug, patch } from './planted-bug.js';

const KEEPERS: Finder = Object.assign((seed: number) => agree(seed), { title: 'keepers alone' });
/** How all of these are found. */
const AMONG_KEEPERS = { run: KEEPERS, seedsMax: 60 } as const;

const promisesForgotten: PlantedBug = {
  name: 'a keeper forgets what it has promised and accepted',
  ...AMONG_KEEPERS,
  plant: () => patch(ClusterState.prototype, { vote: undefined }),
};

const saidEarly: PlantedBug = {
  name: 'a keeper says what is not in its log yet',
  ...AMONG_KEEPERS,
  plant() {
    const { recordVote: cast } = ClusterState.prototype;
    return patch(ClusterState.prototype, {
      async recordVote(promised, accepted) {
        void cast.call(this, promised, accepted);
      },
    });
  },
};

/** @param said what becomes of what a keeper says that it has accepted. */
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
  name: 'a keeper does not say what it has accepted',
  ...AMONG_KEEPERS,
  plant: saying(() => ({})),
};

const anyAccepted: PlantedBug = {
  name: 'of what keepers have accepted, any is proposed again, and not that of the highest ballot',
  ...AMONG_KEEPERS,
  plant: saying((accepted) => ({ accepted: { ...accepted, ballot: { round: 1, by: '' } } })),
};

const lowerAccepted: PlantedBug = {
  name: 'a keeper accepts what is below its promise',
  ...AMONG_KEEPERS,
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

/** @param wrong what is wrongly believed of those who decide. */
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
  name: 'one keeper decides for all',
  ...AMONG_KEEPERS,
  plant: deciding({ needed: 1 }),
};

const effectBeforeDecision: PlantedBug = {
  name: 'a keeper goes by a configuration that it has accepted, and that is not decided',
  ...AMONG_KEEPERS,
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
  name: 'a keeper takes part in a decision that is over',
  ...AMONG_KEEPERS,
  plant: () => patch(Agreement.prototype, { isInInstanceAfter: () => true }),
};

const oldVoteCounts: PlantedBug = {
  name: 'what a keeper has said of one epoch counts for the next',
  ...AMONG_KEEPERS,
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
  name: 'a keeper that has lost its disk decides as the one that it was',
  ...AMONG_KEEPERS,
  plant: () =>
    patch(Handshake.prototype, {
      findMember: ({ name, identity, address }) =>
        ({ name, identity, address, weight: 0, zone: '' }) as Member,
      isReplaced: () => false,
      welcomeProblem: () => undefined,
    }),
};

const nobodyAsked: PlantedBug = {
  name: 'the last keepers decide without asking what the others have heard of',
  ...AMONG_KEEPERS,
  plant: deciding({ isMajority: true }),
};

const spreadWithoutLevel: PlantedBug = {
  name: 'upgraded nodes spread the acceptors over zones without waiting for the feature level',
  run: Object.assign((seed: number) => agreeDuringUpgrade(seed), { title: 'acceptors during an upgrade' }),
  seedsMax: 60,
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
  name: 'the number of a member that has gone is given again',
  ...AMONG_KEEPERS,
  plant: numbering((next) => ({
    ...next,
    numbers: Math.max(...next.members.map(({ number = 0 }) => number)),
  })),
};

export const numberInherited: PlantedBug = {
  name: 'a node that takes the place of a lost one gets its number',
  ...AMONG_KEEPERS,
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
