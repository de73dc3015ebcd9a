/** The first half of an aimed run: writes the keys, brings the cell's procedure to its step, and applies the damage. */
import { HINTS_OFFER } from '../../../src/replication/hints/rpcs.ts';
import type { Cluster } from '../../support/cluster.ts';
import type { Script } from '../outages/script.ts';
import type { Transcript } from '../transcript.ts';
import { type Cell, isSecondLoss } from './cells.ts';
import type { Client, Key } from './client.ts';
import { HISTORIES } from './keys.ts';
import type { Machines } from './machines.ts';

export interface StrikeOptions {
  readonly cell: Cell;
  readonly cluster: Cluster;
  readonly transcript: Transcript;
  readonly script: Script;
  readonly machines: Machines;
  readonly client: Client;
  /** Whether the keys' entries are pushed into closed files. */
  readonly isCold: boolean;
}

/** With `fsync=everysec`, a write is on disk after this time. */
export const SYNCED_MS = 1100;
/** Together, these writes close a log file. */
const FILLERS = 5;
const FILLER = 'x'.repeat(16_000);
const STEP_MS = 60_000;
/** The step is held for at most this long, for the writes just before the damage. */
const LATE_WRITE_MS = 50;

export class Strike {
  readonly #cell: Cell;
  readonly #cluster: Cluster;
  readonly #transcript: Transcript;
  readonly #script: Script;
  readonly #machines: Machines;
  readonly #client: Client;
  readonly #isCold: boolean;

  constructor(options: StrikeOptions) {
    this.#cell = options.cell;
    this.#cluster = options.cluster;
    this.#transcript = options.transcript;
    this.#script = options.script;
    this.#machines = options.machines;
    this.#client = options.client;
    this.#isCold = options.isCold;
  }

  /** @returns whether the procedure has reached the step. */
  async play(): Promise<boolean> {
    const { clock } = this.#cluster;
    const { procedure, step } = this.#cell;
    const allowRepairs = await this.#prepare();
    const matches = procedure.steps[step]!;
    if (procedure.cause === 'lost disk') this.#cluster.loseDisk('c');
    if (procedure.cause === 'lost tail') this.#cluster.losePower('c');
    if (matches === 'before') this.#strike();
    else {
      const gate = this.#script.delay(matches);
      this.#begin();
      await clock.runUntil(clock.monotonicMs() + STEP_MS, () => gate.isReached);
      if (!gate.isReached) return false;
      await this.#writeLate();
      this.#strike();
      gate.open();
    }
    allowRepairs();
    return true;
  }

  /** Writes the keys' histories. @returns a function that lets hints and anti-entropy reach the lagging replica again. */
  async #prepare(): Promise<() => void> {
    const cluster = this.#cluster;
    const { lag } = this.#cell.procedure;
    await this.#writeAll('first');
    await this.#collected(['a', 'b', 'c']);
    const allowRepairs = this.#script.lose(
      ({ rpc, request }) => lag === 'stale' && (rpc === HINTS_OFFER || request.task === 'antiEntropy'),
    );
    const lagging = lag === 'stale' ? 'b' : 'c';
    if (lag === 'away') cluster.crash(lagging);
    else cluster.isolate(lagging);
    await this.#writeAll('later');
    if (lag === 'away') await this.#collected(['a', 'b']);
    if (lag === 'stale') {
      for (const name of 'ac') cluster.network.reset(name, lagging);
      cluster.heal();
      await cluster.linked();
      await cluster.run(SYNCED_MS);
    }
    return allowRepairs;
  }

  async #writeAll(when: 'first' | 'later'): Promise<void> {
    const { keys } = this.#client;
    const write = async (key: Key) => {
      for (const what of HISTORIES[key.history][when])
        if (!(await this.#client.write('a', key, what))) throw new Error(`cannot ${what} ${key.name}`);
    };
    await this.#client.all(keys.filter(({ history }) => history !== 'transient').map(write));
    await this.#client.all(keys.filter(({ history }) => history === 'transient').map(write));
    // A start reads only the index of a closed file, and so does not see the damage.
    for (let i = 0; this.#isCold && i < FILLERS; i++) await this.#script.write(`filler-${when}-${i}`, FILLER);
  }

  async #collected(names: readonly string[]): Promise<void> {
    const cluster = this.#cluster;
    await cluster.eventually(() =>
      this.#client.keys.every(({ name }) => !cluster.storedValues(name, names).includes('-')),
    );
    await cluster.run(SYNCED_MS);
  }

  #begin(): void {
    const { cause } = this.#cell.procedure;
    if (cause === 'join') this.#cluster.add('d');
    if (cause === 'flush') this.#client.startFlush();
    this.#machines.startAll();
  }

  async #writeLate(): Promise<void> {
    const { procedure, step } = this.#cell;
    const late = this.#client.keys.filter(({ history }) => history === 'late');
    await this.#client.all(
      late.map((key) => this.#client.write('a', key, 'set', { budgetMs: LATE_WRITE_MS })),
    );
    // A flush may delete a write that overlaps its fence.
    if (procedure.cause === 'flush' && (step === 'hold' || step === 'fence'))
      for (const { register } of late) register.onWrite(0, 'in doubt', 0);
  }

  #strike(): void {
    const cluster = this.#cluster;
    const { damage, victim, down, step } = this.#cell;
    this.#transcript.tell('fault', `at the step ${step}: ${damage} on ${victim}`);
    this.#grantExceptions();
    if (down !== undefined) this.#machines.takeDown(down);
    if (damage === 'disk') return cluster.loseDisk(victim);
    if (damage === 'tail') return cluster.losePower(victim);
    if (damage.endsWith('killed')) cluster.crash(victim);
    for (const key of this.#client.keys) {
      const { name, isTarget } = key;
      if (!isTarget || cluster.storedBytes(victim, name) === undefined) continue;
      key.isCorrupted = true;
      this.#machines.disk(victim).rot(cluster.engineKey(name), damage.startsWith('name') ? 'key' : 'value');
      this.#transcript.tell('fault', `a bit flips in ${name}`);
    }
  }

  /** Decides from the disks, just before the damage, which keys may lose their last write. One fault alone excuses nothing. */
  #grantExceptions(): void {
    const cluster = this.#cluster;
    const { procedure, damage, victim } = this.#cell;
    if (!isSecondLoss(this.#cell)) return;
    for (const key of this.#client.keys) {
      const last = key.register.current === 0 ? ['', '-'] : [`${key.register.current}`];
      // On the emptied disk, a missing record is no copy of a delete.
      const holds = (name: string, value: string) => last.includes(value) && (value !== '' || name !== 'c');
      const hasCopy = cluster.names.some(
        (name) => name !== victim && holds(name, cluster.storedValues(key.name, [name])[0]!),
      );
      const isDestroyed = damage === 'disk' || (damage !== 'tail' && (key.isTarget || !this.#isCold));
      if (isDestroyed && !hasCopy) key.exception = 'all copies lost';
      if (damage === 'tail' && procedure.cause === 'lost tail' && key.history === 'late')
        key.exception = 'power outage';
    }
  }
}
