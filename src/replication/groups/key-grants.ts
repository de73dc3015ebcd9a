/**
 * The decision logic for one key of a group, without I/O: counts its replicas' answers (`src/docs/groups.md`).
 *
 * A key is *granted* if a majority of voting replicas holds it, and one more replica does: the *spare hold*. Any one node may then lose its
 * holds in a crash, and every majority still meets one. Once a replica has failed, the majority is enough.
 *
 * If a result depends on the key's state, a majority must also report the same version, as in any read, and no holder a newer one.
 */
import { majority } from '../../membership/config/cluster-config.ts';
import { compareVersions } from '../../version/version.ts';
import { ABSTAINS, EXISTS, HELD, UNLOGGED, VOTES } from '../../wire/group-messages.ts';

export class KeyGrants {
  /** The newest version that a holder has reported; time 0 for no record. */
  time = 0;
  node = 0;
  /** Whether that record has a value. */
  exists = false;
  #replicas = 0;
  /** These four have a bit for each replica. Those that have not failed, as far as their answers show. */
  #answered = 0;
  #holders = 0;
  #voters = 0;
  #newest = 0;
  #isUnlogged = false;

  reset(replicas: number): void {
    this.#replicas = replicas;
    this.time = this.node = this.#answered = this.#holders = this.#voters = this.#newest = 0;
    this.exists = this.#isUnlogged = false;
  }

  onAnswer(replica: number, flags: number, time: number, node: number): void {
    const bit = 1 << replica;
    if ((flags & ABSTAINS) === 0) this.#answered |= bit;
    if ((flags & HELD) === 0) return;
    this.#holders |= bit;
    if ((flags & VOTES) !== 0) this.#voters |= bit;
    if ((flags & UNLOGGED) !== 0) this.#isUnlogged = true;
    const order = compareVersions(time, node, this.time, this.node);
    if (order === 0) this.#newest |= bit;
    if (order <= 0) return;
    this.#newest = bit;
    this.time = time;
    this.node = node;
    this.exists = (flags & EXISTS) !== 0;
  }

  /** The replica has failed since its answer. */
  forget(replica: number): void {
    const others = ~(1 << replica);
    this.#answered &= others;
    this.#holders &= others;
    this.#voters &= others;
  }

  /** A replica that has not answered by now counts as failed. */
  isGranted(readsState: boolean): boolean {
    const needed = majority(this.#replicas);
    if (countOf(readsState ? this.#voters & this.#newest : this.#voters) < needed) return false;
    const hasFailure = countOf(this.#answered) < this.#replicas;
    return hasFailure || countOf(this.#holders) >= Math.min(needed + 1, this.#replicas);
  }

  /** The replicas whose confirmations count. A state that was not in the log must be confirmed by those that have reported it. */
  witnesses(): number {
    return this.#isUnlogged ? this.#voters & this.#newest : this.#voters;
  }
}

function countOf(replicas: number): number {
  let count = 0;
  for (let rest = replicas; rest !== 0; rest &= rest - 1) count++;
  return count;
}
