/**
 * A finder for bugs in the transaction protocol, whose interleavings random runs reach too rarely. A script starts
 * operations on the keys `x` and `y` of a virtual cluster, and holds single steps of the protocol back. It decides when
 * a held step takes effect, and whether its sender gets the reply or a timeout.
 *
 * A script expects nothing, and goes on if a step never comes. Only the simulator's checkers judge the history and the
 * disks. No node waits for another's transaction, as if every coordinator were suspected to be dead.
 */
import { latin1 } from '../../../src/base/bytes.ts';
import { indefinite } from '../../../src/base/errors.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { PeerLink } from '../../../src/links/peer-link.ts';
import type { NodeOptions } from '../../../src/node/options.ts';
import { Coordinator } from '../../../src/replication/coordinator.ts';
import type { KeyRef } from '../../../src/ring/key-ref.ts';
import { Contention } from '../../../src/transactions/contention/contention.ts';
import { Running } from '../../../src/transactions/contention/running.ts';
import { Registers } from '../../../src/transactions/protocol/registers.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { connected } from '../../client/on-cluster.ts';
import { BackupClient } from '../../support/backup-client.ts';
import { Cluster } from '../../support/cluster.ts';
import { Follower } from '../../support/follower.ts';
import { withExpiryWindows } from '../../support/transaction-history.ts';
import type { TakenBackup } from '../checkers/backups.ts';
import {
  findFracturedReads,
  findTornBackup,
  findUnserializable,
  type RecordedTransaction,
} from '../checkers/transactions.ts';
import { RedisPort } from '../redis-port.ts';
import { findProvisional } from '../transactions/at-rest.ts';
import type { Group } from '../transactions/groups.ts';
import { type Outcome, recordOf, type Step } from '../transactions/port.ts';
import { RedisTransactionPort } from '../transactions/redis-port.ts';
import { type Finder, finder } from './finders.ts';
import { patch, undoAll } from './planted-bug.ts';

const STEP_NAMES = [
  'begin',
  'lock',
  'observe',
  'isLocked',
  'isUnchanged',
  'commit',
  'readRecord',
  'release',
  'deleteRecord',
] as const;
/** The methods that make a step once its pages are uploaded. */
const AFTER_UPLOADS = [
  ['storeCommit', 'commit'],
  ['storeRelease', 'release'],
] as const;
/** `get` is any read of a key, by a client or by the protocol. Names in capitals are peer RPCs. */
type StepName = (typeof STEP_NAMES)[number] | 'get' | 'FORWARD' | 'OFFER';

const GROUP: Group = { kind: 'list', keys: ['x', 'y'] };
/** After this long, everything that is not held back has ended. It is shorter than the sweeper's first wait. */
const QUIET_MS = 100;
const SWEEP_MS = 20_000;

export function interleaved(
  script: (run: Interleaving) => Promise<void>,
  options: Partial<NodeOptions> = {},
): Finder {
  const run = async (seed: number): Promise<string[]> => {
    const interleaving = new Interleaving(await Cluster.joined({ seed, options }));
    const restore = interleaving.intercept();
    try {
      await script(interleaving);
      return await interleaving.judge();
    } finally {
      restore();
    }
  };
  return finder('script', run, script);
}

/** The next step of one kind. Each method lets time pass until its effects have ended. */
export class HeldStep {
  readonly #pass: () => Promise<void>;
  #step: { send(): Promise<unknown>; reply(result: Promise<unknown>): void } | undefined;
  #result: Promise<unknown> | undefined;
  isWaiting = true;

  constructor(pass: () => Promise<void>) {
    this.#pass = pass;
  }

  hold<T>(send: () => Promise<T>): Promise<T> {
    this.isWaiting = false;
    return new Promise((reply) => {
      this.#step = { send, reply: (result) => reply(result as Promise<T>) };
    });
  }

  /** The step takes effect, without a reply. */
  async takeEffect(): Promise<void> {
    this.isWaiting = false;
    this.#result ??= this.#step?.send();
    await this.#pass();
  }

  /** The step takes effect if it has not, and its sender gets the reply. */
  async proceed(): Promise<void> {
    this.isWaiting = false;
    this.#result ??= this.#step?.send();
    this.#step?.reply(this.#result!);
    await this.#pass();
  }

  /** Its sender learns that the outcome is unknown. The step is lost unless it is made to take effect. */
  async timeOut(): Promise<void> {
    this.isWaiting = false;
    this.#step?.reply(Promise.reject(indefinite('QUORUM_TIMEOUT', 'the step timed out')));
    await this.#pass();
  }
}

export class Interleaving {
  readonly cluster: Cluster;
  /** Every key counts as contended, so that the other nodes forward their transactions to `a`. */
  isContended = false;
  readonly #held: { readonly name: StepName; readonly key: string | undefined; readonly step: HeldStep }[] =
    [];
  readonly #history: RecordedTransaction[] = [];
  readonly #running: Promise<unknown>[] = [];
  readonly #backups: TakenBackup[] = [];
  readonly #lastReads = new Map<string, { readonly coordinator: Coordinator; readonly keyRef: KeyRef }>();
  #follower: Follower | undefined;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  /** Holds back the next step of this kind, on this key or on any. */
  hold(name: StepName, key?: string): HeldStep {
    const step = new HeldStep(() => this.pass());
    this.#held.push({ name, key, step });
    return step;
  }

  /** Starts a MULTI through a node, or a plain command if there is only one step. */
  start(node: string, ...steps: readonly Step[]): Promise<void> {
    return this.#start(node, steps, true, (port) =>
      steps.length === 1 ? port.runAlone(steps[0]!) : port.multi(steps),
    );
  }

  /** Starts a transaction whose reads rely on WATCH, or a script. */
  startAs(
    method: 'watch' | 'script' | 'script with undeclared keys',
    node: string,
    ...steps: readonly Step[]
  ): Promise<void> {
    return this.#start(node, steps, true, ({ methods }) =>
      methods.find(({ name }) => name === method)!.run(steps),
    );
  }

  startMget(node: string): Promise<void> {
    return this.#start(node, [], true, (port) => port.getMany(GROUP.keys));
  }

  /** With R = 1. @param isAtomic the script writes as in a `lease` group, so that even this must return a snapshot. */
  startWeakMget(node: string, isAtomic = false): Promise<void> {
    return this.#start(node, [], isAtomic, (port) => port.getManyWeakly(GROUP.keys));
  }

  /** Takes the cut of a backup. @returns a function that reads the backup. */
  async cutBackup(node: string): Promise<() => Promise<void>> {
    const calledAt = this.#now;
    const backup = await new BackupClient(this.cluster, node).begin();
    const begunAt = this.#now;
    return async () =>
      void this.#backups.push({ by: 'backup', calledAt, begunAt, entries: [...(await backup.read())] });
  }

  /** Takes the next moment of a continuous backup. The first is a full backup. */
  async takeMoment(): Promise<void> {
    this.#follower ??= new Follower(await connected(this.cluster));
    const [follower, calledAt] = [this.#follower, this.#now];
    await this.cluster.until<unknown>(follower.moment === '' ? follower.takeFull() : follower.next());
    this.#backups.push({ by: 'moment', calledAt, begunAt: this.#now, entries: [...follower.state] });
  }

  /** Has a node rewrite a key that was read, as it does to resolve an abandoned promise. */
  rewrite(key: string): Promise<void> {
    const { coordinator, keyRef } = this.#lastReads.get(key)!;
    void coordinator.rewrite(keyRef);
    return this.pass();
  }

  pass(ms = QUIET_MS): Promise<void> {
    return this.cluster.run(ms);
  }

  /** Routes the protocol's steps through the holds. @returns a function that ends this. */
  intercept(): () => void {
    const { read, update } = Registers.prototype;
    const { get } = Coordinator.prototype;
    const { call } = PeerLink.prototype;
    const lastReads = this.#lastReads;
    const send = <T>(name: string | undefined, key: Uint8Array, step: () => Promise<T>): Promise<T> => {
      const held = this.#held.find(
        (each) =>
          each.step.isWaiting && each.name === name && (each.key === undefined || each.key === latin1(key)),
      );
      return held === undefined ? step() : held.step.hold(step);
    };
    // A method of `Steps` calls `Registers` before it returns, which tells the kind of that call.
    let current: StepName | undefined;
    const named = [...STEP_NAMES.map((name) => [name, name] as const), ...AFTER_UPLOADS].map(
      ([methodName, name]) => {
        const method = Steps.prototype[methodName] as (...args: unknown[]) => unknown;
        return patch(Steps.prototype, {
          [methodName](this: Steps, ...args: unknown[]) {
            current = name;
            const result = method.apply(this, args);
            current = undefined;
            return result;
          },
        });
      },
    );
    return undoAll(
      ...named,
      patch(Registers.prototype, {
        read(key, pick, options) {
          return send(current, key, () => read.call(this, key, pick, options) as Promise<never>);
        },
        update(key, change, options) {
          return send(current, key, () => update.call(this, key, change, options) as Promise<never>);
        },
      }),
      patch(Coordinator.prototype, {
        get(key, ...rest) {
          const copy = key.copy();
          lastReads.set(latin1(copy.key()), { coordinator: this, keyRef: copy });
          void send('get', copy.key(), async () => get.call(this, copy, ...rest));
        },
      }),
      patch(PeerLink.prototype, {
        call(rpc, ...rest) {
          return send(rpc.name, new Uint8Array(0), () => call.call(this, rpc, ...rest) as Promise<never>);
        },
      }),
      patch(Contention.prototype, { isContended: () => this.isContended }),
      patch(Running.prototype, { awaitEnd: async () => false, isRunningAnywhere: async () => false }),
    );
  }

  /** Waits for the operations and the sweeper, reads both keys, and runs the checkers. */
  async judge(): Promise<string[]> {
    const { cluster } = this;
    await cluster.until(Promise.all(this.#running));
    const giveUpMs = this.#now + SWEEP_MS;
    while (findProvisional(cluster).length > 0 && this.#now < giveUpMs) await this.pass();
    const unresolved = findProvisional(cluster);
    for (const key of GROUP.keys) await this.start('c', { kind: 'get', key });
    await cluster.until(Promise.all(this.#running));
    const hasClockSkew = cluster.names.some((name) => cluster.machine(name).skewMs !== 0);
    return [
      ...unresolved,
      ...findUnserializable(hasClockSkew ? this.#history : withExpiryWindows(this.#history)),
      ...findFracturedReads(this.#history, [GROUP]),
      ...this.#backups.flatMap((backup) => findTornBackup(backup, this.#history, [GROUP])),
    ];
  }

  #start(
    node: string,
    steps: readonly Step[],
    isAtomic: boolean,
    run: (port: RedisTransactionPort) => Promise<Outcome>,
  ): Promise<void> {
    const [by, calledAt] = [`c${this.#running.length}`, this.#now];
    const port = new RedisTransactionPort(new RedisPort(this.cluster, new SeededRandom(1), by, node));
    const recorded = run(port).then((outcome) => {
      this.#history.push(recordOf(steps, outcome, { isAtomic, calledAt, returnedAt: this.#now, by }));
      return port.close();
    });
    this.#running.push(recorded);
    return this.pass();
  }

  get #now(): number {
    return this.cluster.clock.monotonicMs();
  }
}
