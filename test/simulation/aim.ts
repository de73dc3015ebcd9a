/**
 * Aims the faults of a random run at the steps of procedures. Every step of a recovery, a move, a collection or a flush sends a peer
 * RPC, or writes something other than a record. The rarer a kind of step has been lately, the likelier a fault strikes at once.
 */
import { latin1 } from '../../src/base/bytes.ts';
import type { NodeParts } from '../../src/node/node-parts.ts';
import { pause } from '../../src/ports/pause.ts';
import { isSlot } from '../../src/ring/slot.ts';
import { GroupCommitter } from '../../src/storage/commit/group-committer.ts';
import { slotOfEngineKey } from '../../src/storage/keyspace.ts';
import { pick, type Stage } from './fault.ts';
import { beforeCalls } from './peer-calls.ts';
import { patch, undoAll } from './planted/planted-bug.ts';

export interface AimOptions {
  /** With a random stream of its own. */
  readonly stage: Stage;
  readonly strike: (aim: readonly [string, string], fault?: string) => void;
  /** Changes the share of this member. */
  readonly changeCluster: (name: string) => void;
}

/** The chance for the first step of its kind within this period. It falls faster than the number of such steps grows. */
const FIRST_CHANCE = 0.06;
/** The same for a node that is recovering or resyncing. A run has only a few of those procedures. */
const RECOVERING_CHANCE = 0.6;
const PERIOD_MS = 4000;
const HOLD_MS_MAX = 4000;

/** @returns a function that ends it. */
export function aimAtSteps(options: AimOptions): () => void {
  const { cluster, random } = options.stage;
  const recent = new Map<string, number[]>();
  const isChosen: IsChosen = (name, step) => {
    const { unsynced, behind } = cluster.machine(name).parts!.votes;
    const isRecovering = unsynced.count + behind.count > 0;
    const kind = `${step} ${isRecovering}`;
    const nowMs = cluster.clock.monotonicMs();
    const times = recent.get(kind) ?? [];
    while (times[0]! < nowMs - PERIOD_MS) times.shift();
    recent.set(kind, times);
    return random.next() * times.push(nowMs) ** 1.5 < (isRecovering ? RECOVERING_CHANCE : FIRST_CHANCE);
  };
  return undoAll(aimAtCalls(options, isChosen), aimAtWrites(options, isChosen));
}

type IsChosen = (name: string, step: string) => boolean;

/**
 * Strikes the sender or the receiver, while half of the RPCs wait as behind a stalled task. Or it changes the receiver's share, and
 * the RPC waits about as long as the move takes.
 */
function aimAtCalls({ stage, strike, changeCluster }: AimOptions, isChosen: IsChosen): () => void {
  const { cluster, random } = stage;
  return beforeCalls(({ rpc, to, request }, link) => {
    const from = nodeWith(stage, ({ peers }) => peers.get(to) === link);
    if (from === undefined || !isChosen(from, `${rpc.name} ${request.task ?? ''}`)) return undefined;
    const isChange = random.below(3) === 0;
    const share = isChange ? (1 + random.next()) / 2 : random.below(2) * random.next() ** 3;
    const holdMs = share * HOLD_MS_MAX;
    stage.tell(`aim at ${rpc.name} from ${from} to ${to}, held for ${Math.round(holdMs)} ms`);
    const aim = random.below(2) === 0 ? ([from, to] as const) : ([to, from] as const);
    if (isChange) cluster.clock.defer(() => changeCluster(to));
    else cluster.clock.setTimer(random.next() * (holdMs / 4 + 2), () => strike(aim));
    return holdMs === 0 ? undefined : pause(cluster.clock, holdMs);
  });
}

/** Strikes a node before the batch with the step is written; mostly that write fails. */
function aimAtWrites({ stage, strike }: AimOptions, isChosen: IsChosen): () => void {
  const { cluster, random } = stage;
  const onWrite = (committer: GroupCommitter, operation: string, key: Uint8Array): void => {
    const name = nodeWith(stage, (parts) => parts.committer === committer);
    if (name === undefined) return;
    const what = isSlot(slotOfEngineKey(key))
      ? 'record'
      : (/[a-z]{3,5}/.exec(latin1(key.subarray(0, 7)))?.[0] ?? 'entry');
    if (!isChosen(name, `${operation} ${what}`)) return;
    stage.tell(`aim at the ${operation} of ${what} on ${name}`);
    const other = pick(
      cluster.names.filter((each) => each !== name),
      random,
    );
    const fault = random.below(3) === 0 ? undefined : 'failed-write';
    cluster.clock.defer(() => strike([name, other], fault));
  };
  const { put, deleteRecord: remove } = GroupCommitter.prototype;
  return patch(GroupCommitter.prototype, {
    put(key, value) {
      onWrite(this, 'put', key);
      return put.call(this, key, value);
    },
    deleteRecord(key) {
      onWrite(this, 'delete', key);
      return remove.call(this, key);
    },
  });
}

export function nodeWith({ cluster }: Stage, matches: (parts: NodeParts) => boolean): string | undefined {
  return cluster.names.find((name) => {
    const { parts } = cluster.machine(name);
    return parts !== undefined && matches(parts);
  });
}
