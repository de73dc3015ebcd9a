/** The frame of scripted outages: a cluster whose last node gets excused, and steps that delay or lose parts of the protocol. */
import { definite } from '../../../src/base/errors.ts';
import { ClusterState } from '../../../src/membership/cluster-state.ts';
import { memberNamed } from '../../../src/membership/config/cluster-config.ts';
import { partOf } from '../../../src/membership/config/move.ts';
import { Resync } from '../../../src/replication/absence/resync.ts';
import { slotOfEngineKey } from '../../../src/storage/keyspace.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { type AskOptions, brief } from '../../support/frame-client.ts';
import { beforeCalls, type Call } from '../peer-calls.ts';
import { type Finder, finder } from '../planted/finders.ts';
import { patch } from '../planted/planted-bug.ts';

const OPTIONS = { tombstoneGraceMs: 2000, excuseAfterMs: 1000, excuseAboveBytes: 0 };
const SYNCED_MS = 1100;

/** Holds up those that pass it until it is opened. */
class Gate {
  isReached = false;
  open!: () => void;
  readonly #opened = new Promise<void>((resolve) => (this.open = resolve));

  pass(): Promise<void> {
    this.isReached = true;
    return this.#opened;
  }
}

export function scripted(play: (script: Script) => Promise<void>, shape: ClusterOptions = {}): Finder {
  return finder('script', async (seed) => {
    const script = new Script(
      await Cluster.formed({ ...shape, seed, options: { ...OPTIONS, ...shape.options } }),
    );
    try {
      for (const key of [script.gone, script.kept]) await script.write(key, 'old');
      await script.cluster.run(SYNCED_MS);
      await play(script);
    } catch (error) {
      script.problems.push(`the script broke off: ${error instanceof Error ? error.stack : String(error)}`);
    } finally {
      script.close();
    }
    return script.problems;
  });
}

export class Script {
  readonly cluster: Cluster;
  readonly problems: string[] = [];
  /** Two keys of one slot, in the part that is resynced first. Both start as `old`. */
  readonly gone: string;
  readonly kept: string;
  /** A key of another part. */
  readonly other: string;
  readonly #member: string;
  readonly #undo: (() => void)[] = [];

  constructor(cluster: Cluster) {
    const slotOf = (key: string) => slotOfEngineKey(cluster.engineKey(key));
    const find = (prefix: string, fits: (slot: number) => boolean): string => {
      for (let i = 0; ; i++) if (fits(slotOf(prefix + i))) return prefix + i;
    };
    this.cluster = cluster;
    this.#member = cluster.names.at(-1)!;
    this.gone = find('gone', (slot) => partOf(slot) === 0);
    this.kept = find('kept', (slot) => slot === slotOf(this.gone));
    this.other = find('other', (slot) => partOf(slot) !== 0);
  }

  close(): void {
    for (const undo of this.#undo.toReversed()) undo();
  }

  expect(holds: boolean, violation: string): void {
    if (!holds) this.problems.push(violation);
  }

  expectGone(names = this.cluster.names): void {
    const holders = names.filter((name) => this.stored(name) === 'old');
    this.expect(holders.length === 0, `the deleted value is at ${holders.join(', ')}`);
  }

  stored(name: string, key = this.gone): string {
    return this.cluster.storedValues(key, [name])[0]!;
  }

  isMarked(name = this.#member, at = name): boolean {
    return memberNamed(this.cluster.machine(at).node!.config!, name)!.absence !== undefined;
  }

  /** Without a value, it deletes the key. */
  async write(key: string, value?: string): Promise<void> {
    const client = this.cluster.client('a');
    const answer = await this.cluster.until(
      value === undefined ? client.delete(key, this.cluster.plainWrite('a')) : client.set(key, value),
    );
    if (answer.kind !== 'done') throw new Error(`cannot write ${key}: ${brief(answer)}`);
  }

  async read(name: string, key: string, options: AskOptions = {}): Promise<string> {
    return brief(await this.cluster.until(this.cluster.client(name).get(key, options)));
  }

  async start(...names: string[]): Promise<void> {
    await this.cluster.until(Promise.all(names.map((name) => this.cluster.start(name))));
  }

  /** Lets up to `ms` pass. @returns whether the condition came true. */
  async within(ms: number, condition: () => boolean): Promise<boolean> {
    const { clock } = this.cluster;
    const untilMs = clock.monotonicMs() + ms;
    await this.cluster.eventually(() => condition() || clock.monotonicMs() >= untilMs);
    return condition();
  }

  isCollected(key = this.gone): boolean {
    return this.cluster.names.every((name) => name === this.#member || this.stored(name, key) === '');
  }

  /** Crashes the member, deletes a key, and waits until the others have collected its tombstone. */
  async outage(key = this.gone): Promise<void> {
    this.cluster.crash(this.#member);
    await this.write(key);
    await this.cluster.eventually(() => this.isCollected(key));
    await this.cluster.run(SYNCED_MS);
  }

  async comeBack(): Promise<void> {
    await this.start(this.#member);
    await this.cluster.eventually(() => this.isMarked());
    await this.resynced();
  }

  async resynced(): Promise<void> {
    this.expect(await this.within(20_000, () => !this.isMarked()), 'the member keeps its mark');
  }

  /** Fails these peer RPCs. @returns a function that ends the fault. */
  lose(matches: (call: Call) => boolean): () => void {
    let isOver = false;
    this.#beforeCalls((call) =>
      !isOver && matches(call) ? Promise.reject(definite('CONNECT_FAILED', 'the script lost it')) : undefined,
    );
    return () => (isOver = true);
  }

  delay(matches: (call: Call) => boolean): Gate {
    const gate = new Gate();
    this.#beforeCalls((call) => (matches(call) ? gate.pass() : undefined));
    return gate;
  }

  /** These nodes learn of new configurations late. */
  delayConfigs(...names: string[]): Gate {
    const gate = new Gate();
    const { adopt } = ClusterState.prototype;
    this.#patch(ClusterState.prototype, {
      async adopt(config) {
        if (names.includes(this.identity.name) && config.epoch > this.epoch) await gate.pass();
        return adopt.call(this, config);
      },
    });
    return gate;
  }

  /** Starts the member, which stalls between an attempt at a resync and the change of its mark. */
  async startAndStall(after: 'first attempt' | 'last attempt' = 'first attempt'): Promise<Gate> {
    const gate = new Gate();
    const { attempt } = Resync.prototype;
    this.#patch(Resync.prototype, {
      async attempt() {
        const left = await attempt.call(this);
        if (after === 'first attempt' || left.length === 0) await gate.pass();
        return left;
      },
    });
    await this.start(this.#member);
    await this.cluster.eventually(() => gate.isReached);
    return gate;
  }

  #beforeCalls(before: (call: Call) => Promise<void> | undefined): void {
    this.#undo.push(beforeCalls(before));
  }

  #patch<T extends object>(prototype: T, methods: Partial<T> & ThisType<T>): void {
    this.#undo.push(patch(prototype, methods));
  }
}
