/** The parts from which the plots of `retry-plots.ts` are put together. */
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import { pickWeighted } from '../simulation/weighted.ts';
import { markOf } from '../support/appends.ts';
import { LIBRARY_OPERATIONS } from './library/operations.ts';
import { COLLECTED_MS, calmed, FAILED_MS, type Plot } from './plots.ts';
import type { World } from './world.ts';

/** Longer than nodes remember anything about a request in memory. */
const FORGOTTEN_MS = 12_000;
/** Until a node that was started again is linked with the others. */
const LINKED_MS = 600;

/** One key and one library. The methods return steps. */
export class Script {
  readonly key: string;
  readonly library: string;
  readonly #world: World;
  readonly #random: SeededRandom;
  readonly #client: string;

  constructor(world: World, random: SeededRandom, client: string) {
    this.#world = world;
    this.#random = random;
    this.#client = client;
    this.key = this.pick(world.keys);
    this.library = world.libraries.unusedName;
  }

  get owners(): readonly string[] {
    return this.#world.holdings.owners(this.key);
  }

  get anyNode(): string {
    return this.pick(this.#world.members).name;
  }

  pick<T>(items: readonly T[]): T {
    return items[this.#random.below(items.length)]!;
  }

  call(operation = pickWeighted(LIBRARY_OPERATIONS, this.#random).name, library = this.library): string[] {
    return [`call ${library} ${this.key} ${operation} ${this.#world.newValue()}`];
  }

  /** A waiting attempt arrives and runs. Its reply waits. */
  run(position: number, node = this.anyNode, ms = 5): string[] {
    return [`attempt ${this.library} ${position} ${node}`, `pass ${ms}`];
  }

  /** The library's latest attempt is delivered and answered, until its operation returns. */
  complete(node = this.anyNode, library = this.library): string[] {
    return [`complete ${library} ${node}`];
  }

  /** A whole operation of another library. */
  byOther(operation?: string, node = this.anyNode): string[] {
    const other = `${this.library}b`;
    return [...this.call(operation, other), ...this.complete(node, other)];
  }

  retry(how = this.pick(['reset', 'wait'])): string[] {
    return [`retry ${this.library} ${how}`];
  }

  request(kind: 'get' | 'set' | 'delete' | 'append', node = this.anyNode): string[] {
    const value = this.#world.newValue();
    const words = { get: '', delete: '', set: ` ${value}`, append: ` ${markOf(value)}` }[kind];
    return [`request ${this.#client} ${node} ${this.key} ${kind}${words}`, 'pass 5'];
  }

  /** Makes the key present or absent, or leaves it as it is. */
  anyWrite(): string[] {
    return this.pick([[], this.request('set'), this.request('delete'), this.request('append')]);
  }

  restart(node: string): string[] {
    return [`crash ${node} stored`, `start ${node}`, `until serves:${node}`, `pass ${LINKED_MS}`];
  }

  wipe(node: string): string[] {
    return [`disk ${node}`, `pass ${FAILED_MS}`, `start ${node}`, `until votes:${node}:${this.key}`];
  }

  /** Deletes the key, and waits until its tombstone is collected. */
  collect(node = this.anyNode): string[] {
    return [...this.request('delete', node), `pass ${COLLECTED_MS}`, `until gone:${this.key}`];
  }

  /** Something that may erase or replace the evidence of the operation. */
  anyInterlude(): string[] {
    return this.pick([
      () => this.anyWrite(),
      () => [...this.call(), ...this.complete()],
      () => this.byOther(),
      () => this.restart(this.pick(this.owners)),
      () => this.wipe(this.pick(this.owners)),
      () => [`pass ${FORGOTTEN_MS}`],
    ])();
  }
}

/** A plot that begins with a calm cluster and an idle client, and ends with a read. */
export function scripted(steps: (script: Script, world: World) => readonly string[]): Plot {
  return (world, random) => {
    const client = [...world.clients.values()].find(({ isIdle }) => isIdle);
    if (client === undefined) return [];
    const script = new Script(world, random, client.name);
    return [...calmed(world), ...steps(script, world), ...script.request('get')];
  };
}
