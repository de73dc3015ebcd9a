/**
 * The accounts that wait for reservations, in weighted fair order (Demers, Keshav and Shenker 1989): each gets the same number of
 * bytes, so a client with one modest read does not wait behind another's thousands.
 */
import type { MemoryAccount } from './account.ts';

export class FairQueue {
  /** The first in line waits for memory that other clients hold. */
  isStarved = false;
  /** The first in line waits for the load window. */
  isWindowFull = false;
  /** The virtual time since which each account's first waiter has been first. */
  readonly #starts = new Map<MemoryAccount, number>();
  /** The bytes that an account would have been granted if it had always waited. */
  #virtualTime = 0;

  get size(): number {
    return this.#starts.size;
  }

  accounts(): MemoryAccount[] {
    return [...this.#starts.keys()];
  }

  add(account: MemoryAccount): void {
    if (!this.#starts.has(account)) this.#starts.set(account, this.#virtualTime);
  }

  /** @returns whether it granted any reservation. */
  serve(): boolean {
    let rounds = 0;
    while (this.#serveRound()) rounds++;
    return rounds > 0;
  }

  #serveRound(): boolean {
    let [hasGranted, isStarved, isWindowFull] = [false, false, false];
    const line = this.#line();
    for (const account of line) {
      const { kind, bytes, replyIndex } = account.firstWaiter!;
      const obstacle = account.obstacleTo(kind, bytes, replyIndex);
      isStarved ||= obstacle === 'node';
      isWindowFull ||= obstacle === 'window';
      // Smaller requests must not keep taking the memory that the first in line waits for.
      if (obstacle !== undefined || (isStarved && account.consumer !== undefined)) continue;
      this.#virtualTime += bytes / line.length;
      this.#starts.set(account, this.#virtualTime);
      account.grantFirst();
      hasGranted = true;
    }
    [this.isStarved, this.isWindowFull] = [isStarved, isWindowFull];
    return hasGranted;
  }

  #line(): MemoryAccount[] {
    const line: { account: MemoryAccount; finish: number }[] = [];
    for (const [account, start] of this.#starts) {
      if (account.firstWaiter === undefined) this.#starts.delete(account);
      // An account that keeps a record while it waits goes first. Otherwise every other could load one too.
      else line.push({ account, finish: account.keepsRecords ? 0 : start + account.firstWaiter.bytes });
    }
    return line.sort((a, b) => a.finish - b.finish).map(({ account }) => account);
  }
}
