/**
 * Orders transactions that want the same keys. A turn covers all its keys at once and is granted by rank and then in arrival
 * order, so waits form no cycle and none starves. Keys are 32-bit hashes; a collision only costs a wait.
 *
 * A *brief* turn is for a single read or atomic operation. It goes ahead of waiting transactions, and shares its key with
 * other brief turns.
 */
import { assert } from '../../base/errors.ts';

export class Turn {
  readonly hashes: ReadonlySet<number>;
  readonly isBrief: boolean;
  /** Goes ahead of waiting turns with a higher rank. */
  readonly rank: number;
  readonly granted: Promise<void>;
  state: 'waiting' | 'granted' | 'released' = 'waiting';
  /** Another turn was in its way. */
  hasWaited = false;
  #resolve: () => void = () => {};

  constructor(hashes: readonly number[], isBrief: boolean, rank: number) {
    this.hashes = new Set(hashes);
    this.isBrief = isBrief;
    this.rank = rank;
    this.granted = new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  grant(): void {
    assert(this.state === 'waiting', 'a turn is granted once, before its release');
    this.state = 'granted';
    this.#resolve();
  }
}

interface Line {
  /** In the order of service. Only the first can be granted. */
  readonly full: Turn[];
  /** Most lines never have one. */
  brief: Set<Turn> | undefined;
}

export class TurnTable {
  readonly #lines = new Map<number, Line>();

  /** The keys that have a turn. */
  get size(): number {
    return this.#lines.size;
  }

  has(hash: number): boolean {
    return this.#lines.has(hash);
  }

  request(hashes: readonly number[], isBrief: boolean, rank = 0): Turn {
    const turn = new Turn(hashes, isBrief, rank);
    const staysAhead = (other: Turn): boolean => other.rank <= rank || other.state === 'granted';
    for (const hash of turn.hashes) {
      const line = this.#lines.get(hash);
      if (line === undefined)
        this.#lines.set(
          hash,
          isBrief ? { full: [], brief: new Set([turn]) } : { full: [turn], brief: undefined },
        );
      else if (isBrief) line.brief = (line.brief ?? new Set<Turn>()).add(turn);
      else line.full.splice(line.full.findLastIndex(staysAhead) + 1, 0, turn);
    }
    this.#tryGrant(turn);
    turn.hasWaited = turn.state === 'waiting';
    return turn;
  }

  /** Ends a turn, whether or not it was granted. */
  release(turn: Turn): void {
    if (turn.state === 'released') return;
    const wasGranted = turn.state === 'granted';
    turn.state = 'released';
    const next = new Set<Turn>();
    for (const hash of turn.hashes) {
      const { full, brief } = this.#lines.get(hash)!;
      assert(
        turn.isBrief ? brief?.has(turn) === true : full.includes(turn),
        'a turn is in the line of each of its keys',
      );
      assert(
        !wasGranted || (turn.isBrief ? full[0]?.state !== 'granted' : full[0] === turn),
        'a full turn shares its keys with no other turn',
      );
      if (turn.isBrief) brief!.delete(turn);
      else {
        if (full[0] === turn) full.shift();
        else full.splice(full.indexOf(turn), 1);
        if (brief !== undefined) for (const each of brief) next.add(each);
      }
      if (full.length > 0) next.add(full[0]!);
      else if (!brief?.size) this.#lines.delete(hash);
    }
    for (const each of next) this.#tryGrant(each);
  }

  #tryGrant(turn: Turn): void {
    if (turn.state !== 'waiting') return;
    for (const hash of turn.hashes) {
      const { full, brief } = this.#lines.get(hash)!;
      const isFree = turn.isBrief ? full[0]?.state !== 'granted' : full[0] === turn && !brief?.size;
      if (!isFree) return;
    }
    turn.grant();
  }
}
