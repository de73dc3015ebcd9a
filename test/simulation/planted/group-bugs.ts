/** The rules of groups (`src/docs/groups.md`). Most need a race within one round trip, so scripts find them. */
import { GroupOperations } from '../../../src/replication/groups/group-operations.ts';
import { GroupPlan } from '../../../src/replication/groups/group-plan.ts';
import { GroupRequest } from '../../../src/replication/groups/group-request.ts';
import { HeldGroup } from '../../../src/replication/groups/held-group.ts';
import { GroupHolder } from '../../../src/replication/groups/holder.ts';
import { KeyGrants } from '../../../src/replication/groups/key-grants.ts';
import { Acceptor } from '../../../src/replication/replica/acceptor.ts';
import { Holds } from '../../../src/replication/replica/holds.ts';
import { Replica } from '../../../src/replication/replica/replica.ts';
import { ABSTAINS, HELD } from '../../../src/wire/group-messages.ts';
import * as scripts from '../pipelines/scripts.ts';
import { racing } from './finders.ts';
import { type PlantedBug, patch, undoAll, withPatch } from './planted-bug.ts';

const OUT_OF_ORDER = /^acknowledged commands are out of order/;
const NO_PREFIX = /^what remains of a pipeline is no prefix/;

const ignoreHolds = () => patch(Holds.prototype, { delays: () => false });

export const GROUP_BUGS: readonly PlantedBug[] = [
  {
    name: 'groups: a read does not wait for an exclusive hold',
    run: racing(scripts.READ_BEFORE_THE_COMMIT),
    violation: OUT_OF_ORDER,
    plant: () => withPatch(Replica.prototype, 'read', ignoreHolds),
  },
  {
    name: 'groups: a comparison confirms a key under an exclusive hold',
    run: racing(scripts.READ_BEFORE_THE_COMMIT),
    violation: OUT_OF_ORDER,
    plant: () => patch(Holds.prototype, { isExclusive: () => false }),
  },
  {
    name: 'groups: a prepare request does not wait for a hold',
    run: racing(scripts.ATOMIC_OPERATION_BEFORE_THE_COMMIT),
    violation: NO_PREFIX,
    plant: () => withPatch(Acceptor.prototype, 'promise', ignoreHolds),
  },
  {
    name: 'groups: a listing does not wait for the open groups',
    run: racing(scripts.LISTING_BEFORE_THE_COMMIT),
    violation: OUT_OF_ORDER,
    plant: () => patch(Holds.prototype, { whenSettled: () => undefined }),
  },
  {
    name: 'groups: a plain write does not wait for an exclusive hold',
    run: racing(scripts.WRITE_OF_A_KEY_THAT_IS_WRITTEN),
    violation: NO_PREFIX,
    plant: () => withPatch(Replica.prototype, 'apply', ignoreHolds),
  },
  {
    name: 'groups: a write does not wait for a shared hold',
    run: racing(scripts.WRITE_OF_A_KEY_THAT_IS_READ),
    violation: OUT_OF_ORDER,
    plant() {
      const { delays } = Holds.prototype;
      return patch(Holds.prototype, {
        delays(key) {
          return delays.call(this, key, 'read');
        },
      });
    },
  },
  {
    name: "groups: the coordinator's replica commits before another one has",
    run: racing(scripts.COMMIT_THAT_REACHES_NO_PEER),
    violation: NO_PREFIX,
    plant() {
      const { onStaged } = GroupRequest.prototype;
      return patch(GroupRequest.prototype, {
        onStaged(peer, answers) {
          onStaged.call(this, peer, answers);
          this.onCommitted(peer, 'received');
        },
      });
    },
  },
  {
    name: 'groups: a replica that has committed does not tell an inquiry',
    run: racing(scripts.COMMIT_THAT_REACHES_SOME_PEERS),
    violation: NO_PREFIX,
    plant: () => patch(GroupHolder.prototype, { onInquire: () => ({ fenced: true }) }),
  },
  {
    name: 'groups: a replica takes the commit after it has answered an inquiry',
    run: racing(scripts.COMMIT_AFTER_AN_INQUIRY),
    violation: NO_PREFIX,
    plant() {
      const [{ hold }, { commit }] = [HeldGroup.prototype, GroupHolder.prototype];
      const groups: HeldGroup[] = [];
      return undoAll(
        patch(HeldGroup.prototype, {
          hold(...args) {
            groups.push(this);
            return hold.apply(this, args);
          },
        }),
        patch(GroupHolder.prototype, {
          commit(...args) {
            const fenced = groups.filter(({ isFenced }) => isFenced);
            for (const group of fenced) group.isFenced = false;
            commit.apply(this, args);
            for (const group of fenced) group.isFenced = true;
          },
        }),
      );
    },
  },
  {
    name: 'groups: a replica that does not know a group vouches for its abort',
    run: racing(scripts.RESTART_BEFORE_AN_INQUIRY),
    violation: /^a key is not linearizable/,
    plant() {
      const { onInquire } = GroupHolder.prototype;
      return patch(GroupHolder.prototype, {
        onInquire(request) {
          const answer = onInquire.call(this, request);
          return { ...answer, fenced: answer.outcome === undefined };
        },
      });
    },
  },
  {
    name: 'groups: the base of an operation need not be current at the choice',
    run: racing(scripts.WRITE_AFTER_THE_PREPARE_ROUND),
    violation: OUT_OF_ORDER,
    plant() {
      const { seal } = GroupOperations.prototype;
      return patch(GroupOperations.prototype, {
        seal(item) {
          const isSealed = seal.call(this, item);
          item.key.base = undefined;
          return isSealed;
        },
      });
    },
  },
  {
    name: 'groups: an operation behind a DEL needs no promise',
    run: racing(scripts.WRITE_BELOW_A_DELETE_AND_AN_INCREMENT),
    violation: /^a key is not linearizable/,
    plant() {
      const { addOperation } = GroupPlan.prototype;
      return patch(GroupPlan.prototype, {
        addOperation(...args) {
          addOperation.apply(this, args);
          const { key } = this.items[this.size - 1]!;
          key.isProposal = key.firstWrite!.kind === 'execute';
        },
      });
    },
  },
  {
    name: 'groups: a key needs no spare hold, which a restart would use up',
    run: racing(scripts.RESTART_OF_A_HOLDER),
    violation: NO_PREFIX,
    plant() {
      const { onAnswer } = KeyGrants.prototype;
      return patch(KeyGrants.prototype, {
        onAnswer(replica, flags, ...rest) {
          onAnswer.call(this, replica, (flags & HELD) === 0 ? ABSTAINS : flags, ...rest);
        },
      });
    },
  },
  {
    name: 'groups: a replica that has dropped its holds counts as confirming',
    run: racing(scripts.COMMIT_AFTER_THE_HOLDS_HAVE_ENDED),
    violation: OUT_OF_ORDER,
    plant() {
      const { onCommitted } = GroupRequest.prototype;
      return patch(GroupRequest.prototype, {
        onCommitted(peer, status) {
          onCommitted.call(this, peer, status === 'dropped' ? 'confirmed' : status);
        },
      });
    },
  },
];
