/**
 * One cell of the aimed faults: writes the keys, brings a procedure to a step, strikes, and checks that the cluster heals and keeps its
 * writes. See `../README.md`.
 */
import { RecordScrub } from '../../../src/replication/recovery/record-scrub.ts';
import { Audit } from '../../support/audit/audit.ts';
import { Cluster } from '../../support/cluster.ts';
import { TINY_CACHE_BYTES } from '../options.ts';
import { Script } from '../outages/script.ts';
import { patch } from '../planted/planted-bug.ts';
import { type LineSink, Transcript } from '../transcript.ts';
import { type Cell, isSecondLoss } from './cells.ts';
import { Client, type Key } from './client.ts';
import { Machines } from './machines.ts';
import { Strike, SYNCED_MS } from './strike.ts';

export interface AimedResult {
  readonly violations: readonly string[];
  /** The keys that lost a write under an exception, or needed an overwrite. */
  readonly excused: number;
  readonly hash: string;
}

const OPTIONS = { tombstoneGraceMs: 1000, excuseAfterMs: 1000, excuseAboveBytes: 0 };
/** Outlasts the waits of recovery and of corruption repair. */
const DOWN_MS = 15_000;
/** Outlasts the longest pause between the attempts of a resync or a recovery. */
const HEAL_MS = 45_000;
/** The cluster has this long to heal before the operator reads the logs. */
const OPERATOR_MS = 30_000;
/** A node's first scrub is due within this time. */
const SCRUB_MS = 5 * 60_000;
const LOSS_REPORT = /^\w+ error .*(may be permanently lost|may be the last copy)/;

export async function runAimed(cell: Cell, seed: number, onLine?: LineSink): Promise<AimedResult> {
  let transcript: Transcript | undefined;
  // In even seeds, the damaged entries are still cached, and may be in the open log, which a start reads whole.
  const isCold = seed % 2 === 1;
  // Only with `everysec` does a power loss cost a tail. That includes those of the final check.
  const needsTail = cell.procedure.cause === 'lost tail' || cell.damage === 'tail';
  const fsync = needsTail || seed % 4 < 2 ? 'everysec' : 'always';
  const onProblem = (problem: string): void => run.onViolation(`audit: ${problem}`);
  const cluster = await Cluster.formed({
    seed,
    audit: new Audit({ isDurable: !isSecondLoss(cell), onProblem }),
    options: { ...OPTIONS, fsync, ...(isCold && { cacheBytes: TINY_CACHE_BYTES }) },
    onLog: (node, level, message, fields) => {
      if (level !== 'debug') transcript?.tell(node, `${level}: ${message} ${JSON.stringify(fields)}`);
    },
  });
  transcript = new Transcript(cluster.clock, onLine);
  const run = new Run(cell, cluster, transcript, isCold);
  await run.play();
  return { violations: run.violations, excused: run.excused, hash: transcript.digest() };
}

class Run {
  readonly violations: string[] = [];
  readonly #cell: Cell;
  readonly #cluster: Cluster;
  readonly #transcript: Transcript;
  readonly #isCold: boolean;
  readonly #script: Script;
  readonly #machines: Machines;
  readonly #client: Client;
  readonly #overwritten = new Set<Key>();
  /** A node other than the victim has lost data. */
  #hasAnotherLostData: boolean;

  constructor(cell: Cell, cluster: Cluster, transcript: Transcript, isCold: boolean) {
    this.#cell = cell;
    this.#cluster = cluster;
    this.#transcript = transcript;
    this.#isCold = isCold;
    this.#hasAnotherLostData = isSecondLoss(cell);
    this.#script = new Script(cluster);
    this.#machines = new Machines(cluster, transcript);
    this.#client = new Client(cluster, transcript, (what) => this.onViolation(what));
  }

  get excused(): number {
    return this.#client.keys.filter((key) => key.isLost || this.#overwritten.has(key)).length;
  }

  async play(): Promise<void> {
    const phases = [this.#strikeAtStep, this.#withoutOneNode, this.#heal, this.#powerLosses, this.#verify];
    try {
      // After a wrong state, the run goes on to show what a client would see.
      for (const phase of phases)
        if (this.violations.every((what) => what.startsWith('audit: '))) await phase.call(this);
    } catch (error) {
      this.onViolation(`the run broke off: ${error instanceof Error ? error.stack : String(error)}`);
    } finally {
      this.#script.close();
    }
    for (const key of this.violations.length > 0 ? this.#client.keys : [])
      this.#transcript.tell(
        'disks',
        `${key.name} in slot ${key.slot}: [${this.#copies(key, this.#cluster.names)}]`,
      );
  }

  async #strikeAtStep(): Promise<void> {
    const strike = new Strike({
      cell: this.#cell,
      cluster: this.#cluster,
      transcript: this.#transcript,
      script: this.#script,
      machines: this.#machines,
      client: this.#client,
      isCold: this.#isCold,
    });
    if (!(await strike.play())) this.onViolation(`step not reached: ${this.#cell.step}`);
  }

  /** Lets the procedure go as far as it can while a node is down or cut off, and reads some keys through each node. */
  async #withoutOneNode(): Promise<void> {
    const machines = this.#machines;
    const { procedure, down } = this.#cell;
    const isCutOff = procedure.lag === 'cut off';
    if (down === undefined && !isCutOff) return;
    await machines.within(
      DOWN_MS,
      () =>
        this.#client.flush !== 'running' && machines.unfinished().length === 0 && this.#isCollectedWithout(),
    );
    // A read beside a flush is not ordered with its reply.
    if (this.#client.flush === 'running') return;
    const probed = this.#client.keys.filter(({ isProbed }) => isProbed);
    for (const via of machines.running.filter((name) => !isCutOff || name !== 'c'))
      await this.#client.all(probed.map((key) => this.#client.read(via, key)));
  }

  /** Whether an excusal has had its effect. */
  #isCollectedWithout(): boolean {
    if (this.#cell.procedure.lag !== 'cut off') return true;
    const nodes = this.#machines.running.filter((name) => name !== 'c');
    return nodes.every((name) => this.#cluster.machine(name).node!.status().tombstones?.waiting === 0);
  }

  async #heal(): Promise<void> {
    this.#transcript.tell('operator', 'heal the network, and start all nodes');
    if (this.#cell.procedure.lag === 'cut off')
      for (const name of 'ab') this.#cluster.network.reset(name, 'c');
    this.#cluster.heal();
    this.#machines.down.clear();
    if (!(await this.#healed('with all nodes up')) || this.#client.flush !== 'failed') return;
    this.#client.startFlush();
    await this.#healed('after a second flush');
    if (this.#client.flush === 'failed') this.onViolation('no healing: a flush fails with all nodes up');
  }

  /** Waits until every node has finished its work. The operator overwrites a key only if a log asks for that. */
  async #healed(when: string): Promise<boolean> {
    const machines = this.#machines;
    const isHealed = () => this.#client.flush !== 'running' && machines.unfinished().length === 0;
    if (await machines.within(OPERATOR_MS, isHealed)) return true;
    const advice = this.#cluster.log.filter((line) => line.includes('write or delete the key'));
    await this.#overwrite(
      this.#client.keys.filter(({ name }) => advice.some((line) => line.includes(`"${name}"`))),
    );
    if (await machines.within(HEAL_MS, isHealed)) return true;
    this.onViolation(`no healing: ${when}, ${machines.unfinished().join('; ') || 'the flush does not end'}`);
    return false;
  }

  /** A key may need this if it is corrupt on one replica, and another has lost data. Any other key is left alone. */
  async #overwrite(keys: readonly Key[]): Promise<void> {
    if (!this.#hasAnotherLostData) return;
    const corrupt = keys.filter((key) => key.isCorrupted && !this.#overwritten.has(key));
    for (const key of corrupt) this.#overwritten.add(key);
    await this.#client.all(corrupt.map((key) => this.#client.write('b', key, 'set')));
  }

  /**
   * Each node loses power once, which shows a write that only it still has. The victim comes last, because its own recovery
   * could fetch that write.
   */
  async #powerLosses(): Promise<void> {
    const { victim } = this.#cell;
    for (const name of [...this.#cluster.names.filter((name) => name !== victim), victim]) {
      await this.#cluster.run(SYNCED_MS);
      this.#transcript.tell('fault', `${name} loses power`);
      this.#cluster.losePower(name);
      this.#hasAnotherLostData = true;
      if (!(await this.#healed(`after ${name} has lost power`))) return;
    }
  }

  async #verify(): Promise<void> {
    const cluster = this.#cluster;
    const { keys } = this.#client;
    const owners = this.#cell.procedure.cause === 'join' ? ['a', 'b', 'd'] : ['a', 'b', 'c'];
    const differing = () =>
      keys.filter((key) => {
        const copies = this.#copies(key, owners).map((copy) => (copy === '-' ? '' : copy));
        return key.exception === undefined && copies.some((copy) => copy === 'corrupt' || copy !== copies[0]);
      });
    const { onTick } = RecordScrub.prototype;
    if (differing().length > 0) {
      this.#transcript.tell('operator', 'skip the wait for the scrub');
      const undo = patch(RecordScrub.prototype, {
        onTick(nowMs) {
          onTick.call(this, nowMs + SCRUB_MS);
        },
      });
      await this.#machines.within(HEAL_MS, () => differing().length === 0).finally(undo);
    }
    for (const key of differing())
      this.onViolation(`no repair: ${owners} hold [${this.#copies(key, owners)}] of ${key.name}`);
    const unreadable = async () => {
      const isRead = await this.#client.all(keys.map((key) => this.#client.read('a', key, owners.length)));
      return keys.filter((_, i) => !isRead[i]);
    };
    let failing = await unreadable();
    await this.#overwrite(failing.filter(({ exception }) => exception === 'all copies lost'));
    if (failing.length > 0) failing = await unreadable();
    if (failing.length > 0) this.onViolation(`no healing: cannot read ${failing.map(({ name }) => name)}`);
    const silent = keys.filter(({ isLost, exception }) => isLost && exception === 'all copies lost');
    if (silent.length > 0 && !cluster.log.some((line) => LOSS_REPORT.test(line)))
      this.onViolation(`silent loss: no node has logged the loss of ${silent.map(({ name }) => name)}`);
  }

  #copies({ name }: Key, nodes: readonly string[]): string[] {
    const cluster = this.#cluster;
    return nodes.map((at) => (cluster.isSound(at, name) ? cluster.storedValues(name, [at])[0]! : 'corrupt'));
  }

  onViolation(what: string): void {
    this.violations.push(what);
    this.#transcript.tell('checker', what);
  }
}
