/**
 * Small failures at the steps of protocols: a link stalls, an RPC times out, a transaction's step is late, or a node refuses requests.
 * They need no restart or recovery, so a short run has hundreds. The seed chooses which kinds of step suffer, and how often.
 */
import { definite, indefinite, requireKvError } from '../../src/base/errors.ts';
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import { PeerLink } from '../../src/links/peer-link.ts';
import type { NodeParts } from '../../src/node/node-parts.ts';
import { pause } from '../../src/ports/pause.ts';
import { AdmissionControl } from '../../src/replication/coordinator/admission/admission-control.ts';
import { GroupRequest } from '../../src/replication/groups/group-request.ts';
import { Steps } from '../../src/transactions/protocol/steps.ts';
import { nodeWith } from './aim.ts';
import { pick, type Stage } from './fault.ts';
import { patch, undoAll } from './planted/planted-bug.ts';

/** The chances from which each kind of step draws its own. */
const CHANCES = [0, 0.02, 0.1, 0.3];
/** A failure detector that lost these would turn the run into one long partition. */
const SPARED_RPC = /PROBE|GOSSIP|PUSH_PULL/;
const STEPS = [
  'begin',
  'lock',
  'isLocked',
  'observe',
  'isUnchanged',
  'storeCommit',
  'abort',
  'storeRelease',
  'deleteRecord',
] as const;
const STALL_MS_MAX = 400;
/** Longer than a participant waits for the outcome of a group. */
const COMMIT_STALL_MS = 1000;
const SPELL_MS_MAX = 1500;
const REFUSAL_MS_MAX = 200;
const STEP_DELAY_MS_MAX = 1000;
const FROZEN_STEPS = ['storeRelease', 'storeRelease', 'storeCommit', 'lock'] as const;
const FREEZE_CHANCE = 0.15;
const FREEZE_MS = 500;
const CALM_FACTOR = 4;

export class Mishaps {
  readonly #stage: Stage;
  readonly #random: SeededRandom;
  readonly #chances = new Map<string, number>();
  /** Until when a node's RPCs of one kind time out, it refuses requests, or a step waits on all nodes. */
  readonly #spells = new Map<string, number>();
  readonly #calmUntilMs = new Map<string, number>();
  /** Each function ends a stall. */
  readonly #stalls = new Set<() => void>();

  /** @param stage with a random stream of its own. */
  constructor(stage: Stage) {
    this.#stage = stage;
    this.#random = stage.random;
  }

  /** @returns a function that ends them. */
  start(): () => void {
    return undoAll(
      this.#atRpcs(),
      this.#atGroups(),
      this.#atRequests(),
      ...STEPS.map((step) => this.#atStep(step)),
    );
  }

  /** The link keeps its order: the request is always sent, and only its caller gives up early. */
  #atRpcs(): () => void {
    const { call } = PeerLink.prototype;
    const timesOut = (link: PeerLink, rpc: string): boolean => {
      const from = this.#nodeWith(({ peers }) => peers.get(link.name) === link);
      if (from === undefined || SPARED_RPC.test(rpc)) return false;
      // What has been stalled then arrives in the middle of the procedure that its absence has caused.
      if (rpc.endsWith('INQUIRE')) this.#endStallsSoon(from, link.name);
      if (rpc.endsWith('_HOLD')) this.#mayFreezeStep(rpc);
      if (this.#happens(`stall at ${rpc}`, 1 / 4)) {
        const ends = pick(
          [
            [from, link.name],
            [link.name, from],
          ] as const,
          this.#random,
        );
        this.#stall(ends[0], ends[1], this.#duration(`stall at ${rpc}`, STALL_MS_MAX), rpc);
      }
      return this.#isUnderSpell(from, `timeouts of ${rpc}`, SPELL_MS_MAX, 1 / 2);
    };
    return patch(PeerLink.prototype, {
      call(rpc, ...rest) {
        const reply = call.call(this, rpc, ...rest) as Promise<never>;
        return timesOut(this, rpc.name) ? timedOut(reply, 'TIMEOUT') : reply;
      },
    });
  }

  /** Stalls the commit of a group whose STAGE has arrived. */
  #atGroups(): () => void {
    const { onStaged } = GroupRequest.prototype;
    const onAnswer = (peer: object, name: string): void => {
      const from = this.#nodeWith(({ peers }) => peers.get(name) === peer);
      if (from === undefined || !this.#happens('stall at a commit', 1 / 4, 0.03)) return;
      const isComplete = this.#random.below(2) === 0;
      for (const to of this.#stage.cluster.names.filter((each) => each !== from))
        this.#stall(
          from,
          to,
          isComplete ? COMMIT_STALL_MS : this.#random.next() ** 3 * STALL_MS_MAX,
          'a commit',
        );
    };
    return patch(GroupRequest.prototype, {
      onStaged(peer, answers) {
        onAnswer(peer, peer.name);
        onStaged.call(this, peer, answers);
      },
    });
  }

  #atRequests(): () => void {
    const { problemWith } = AdmissionControl.prototype;
    const refuses = (admission: AdmissionControl): boolean => {
      const name = this.#nodeWith(({ coordinator }) => coordinator.admission === admission);
      return name !== undefined && this.#isUnderSpell(name, 'refusals', REFUSAL_MS_MAX, 1 / 10, 0.002);
    };
    return patch(AdmissionControl.prototype, {
      problemWith(...args) {
        const problem = problemWith.apply(this, args);
        return problem ?? (refuses(this) ? definite('QUORUM_UNAVAILABLE', 'a mishap has struck') : undefined);
      },
    });
  }

  /** The step begins late, or its caller gets a timeout, whether or not it runs. */
  #atStep(step: (typeof STEPS)[number]): () => void {
    const method = Steps.prototype[step] as (...args: unknown[]) => Promise<never>;
    const disturb = (steps: Steps, run: () => Promise<never>): Promise<never> => {
      const name = this.#nodeWith(({ transactions }) => transactions.steps === steps);
      if (name === undefined) return run();
      if (this.#happens(`timeout of ${step}`, 1 / 4)) {
        const isLost = this.#random.below(2) === 0;
        this.#stage.tell(`${step} ${isLost ? 'is lost' : 'times out'} on ${name}`);
        return timedOut(isLost ? Promise.resolve() : run(), 'QUORUM_TIMEOUT');
      }
      const delayMs = this.#happens(`delay of ${step}`, 1)
        ? this.#random.next() ** 3 * STEP_DELAY_MS_MAX
        : (this.#spells.get(step) ?? 0) - this.#nowMs;
      if (delayMs <= 0) return run();
      this.#stage.tell(`${step} is ${Math.round(delayMs)} ms late on ${name}`);
      return pause(this.#stage.cluster.machine(name).clock, delayMs).then(run);
    };
    return patch(Steps.prototype, {
      [step](this: Steps, ...args: unknown[]) {
        return disturb(this, () => method.apply(this, args));
      },
    });
  }

  /** Transactions then stay at one step from this cut or flush until the next. */
  #mayFreezeStep(rpc: string): void {
    if (!this.#happens(rpc, 0, FREEZE_CHANCE)) return;
    this.#calmUntilMs.set(rpc, this.#nowMs + 2 * FREEZE_MS);
    this.#spells.set(pick(FROZEN_STEPS, this.#random), this.#nowMs + FREEZE_MS);
  }

  /** Within about a round trip between these nodes. */
  #endStallsSoon(from: string, to: string): void {
    const { network, clock } = this.#stage.cluster;
    const afterMs = network.delay(from, to, this.#random) + network.delay(to, from, this.#random) / 2;
    for (const end of this.#stalls) clock.setTimer(afterMs, end);
  }

  #stall(from: string, to: string, forMs: number, cause: string): void {
    const { network, clock } = this.#stage.cluster;
    if (network.isCut(from, to)) return;
    this.#stage.tell(`stall ${from}>${to} at ${cause}, for ${Math.round(forMs)} ms`);
    network.cutOneWay(from, to);
    const end = (): void => {
      if (this.#stalls.delete(end)) network.healOneWay(from, to);
    };
    this.#stalls.add(end);
    clock.setTimer(forMs, end);
  }

  /** A spell hits all of a node's steps of one kind, so that no retry and no other replica hides it. */
  #isUnderSpell(name: string, kind: string, forMsMax: number, share: number, least = 0): boolean {
    const [id, nowMs] = [`${kind} on ${name}`, this.#nowMs];
    if (nowMs < (this.#spells.get(id) ?? 0)) return true;
    if (!this.#happens(kind, share, least)) return false;
    const forMs = this.#duration(kind, forMsMax);
    this.#spells.set(id, nowMs + forMs);
    this.#stage.tell(`${id}, for ${Math.round(forMs)} ms`);
    return true;
  }

  /** @param share scales the kind's chance, which is at least `least`. */
  #happens(kind: string, share: number, least = 0): boolean {
    const chance = this.#chances.getOrInsertComputed(kind, () => share * pick(CHANCES, this.#random));
    return this.#nowMs >= (this.#calmUntilMs.get(kind) ?? 0) && this.#random.next() < Math.max(least, chance);
  }

  /** Most mishaps are short. A calm follows each, because a frequent kind of step would otherwise never succeed. */
  #duration(kind: string, msMax: number): number {
    const ms = this.#random.next() ** 3 * msMax;
    this.#calmUntilMs.set(kind, this.#nowMs + CALM_FACTOR * ms);
    return ms;
  }

  get #nowMs(): number {
    return this.#stage.cluster.clock.monotonicMs();
  }

  #nodeWith(matches: (parts: NodeParts) => boolean): string | undefined {
    return nodeWith(this.#stage, matches);
  }
}

function timedOut(running: Promise<unknown>, code: 'TIMEOUT' | 'QUORUM_TIMEOUT'): Promise<never> {
  running.catch(requireKvError);
  return Promise.reject(indefinite(code, 'a mishap has struck'));
}
