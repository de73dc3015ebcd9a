/** The clients that hold more than their allowance, and which of them make no progress. Only these are ever disconnected. */
import type { MemoryAccount } from './account.ts';
import { ALLOWANCE_BYTES } from './ledger.ts';

/** A client is stalled once it has moved less than this in so many checks. Counting checks discounts the node's own pauses. */
const PROGRESS_BYTES_MIN = 16 * 1024;
const STALLED_CHECKS = 10;

interface Progress {
  mark: number;
  idleChecks: number;
}

export class Holders {
  readonly #progress = new Map<MemoryAccount, Progress>();

  update(account: MemoryAccount): void {
    const progress = this.#progress;
    if (account.heldBytes <= ALLOWANCE_BYTES || account.isClosed) {
      if (progress.size > 0) progress.delete(account);
    } else if (!progress.has(account))
      progress.set(account, { mark: Number.NEGATIVE_INFINITY, idleChecks: 0 });
  }

  /** A socket reports only when it has sent everything, so the accounts may overstate what is left. */
  measure(): void {
    for (const account of [...this.#progress.keys()]) account.consumer?.measureSent();
  }

  /** @param isPaused whether the node has stopped reading from the client, which then cannot finish its request. */
  check(isPaused: (account: MemoryAccount) => boolean): void {
    for (const [account, progress] of [...this.#progress]) {
      const sent = account.consumer?.measureSent() ?? 0;
      const mustRead = account.unreadBytes > ALLOWANCE_BYTES && account.consumer?.isCaughtUp === false;
      const mustSend = account.owesInput && !isPaused(account);
      const mark = mustRead ? sent : account.receivingBytes + account.transactionSteps * PROGRESS_BYTES_MIN;
      if ((mustRead || mustSend) && Math.abs(mark - progress.mark) < PROGRESS_BYTES_MIN)
        progress.idleChecks++;
      else Object.assign(progress, { mark, idleChecks: 0 });
    }
  }

  isStalled(account: MemoryAccount): boolean {
    return (this.#progress.get(account)?.idleChecks ?? 0) >= STALLED_CHECKS;
  }

  /** The holders of more than the allowance by this measure, largest first. */
  largest(bytesOf: (account: MemoryAccount) => number): MemoryAccount[] {
    return [...this.#progress.keys()]
      .filter((account) => bytesOf(account) > ALLOWANCE_BYTES)
      .sort((a, b) => bytesOf(b) - bytesOf(a));
  }
}
