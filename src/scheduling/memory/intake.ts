/**
 * The clients whose input is paused because the budget is full. An incomplete request frees nothing until the rest has arrived, so one
 * client at a time may finish its request beyond the limit.
 */
import type { MemoryAccount } from './account.ts';
import type { MemoryLedger } from './ledger.ts';

/** Longer than it takes to notice a stalled client. */
const TURN_CHECKS = 15;

export class Intake {
  readonly #ledger: MemoryLedger;
  /** Oldest first. */
  #paused = new Map<MemoryAccount, () => void>();
  #finishing: MemoryAccount | undefined;
  #turnChecks = 0;

  constructor(ledger: MemoryLedger) {
    this.#ledger = ledger;
  }

  get size(): number {
    return this.#paused.size;
  }

  isPaused(account: MemoryAccount): boolean {
    return this.#paused.has(account);
  }

  mayReceive(account: MemoryAccount): boolean {
    return this.#ledger.hasRoomForInput || (account === this.#finishing && !this.#ledger.hasStartedMuch);
  }

  /** @param isFirst it has had a turn, and needs another before its request frees anything. */
  pause(account: MemoryAccount, resume: () => void, isFirst: boolean): void {
    if (isFirst) this.#paused = new Map([[account, resume], ...this.#paused]);
    else this.#paused.set(account, resume);
  }

  /** The account has no large incomplete request any more. @returns whether another may now finish its own. */
  onReceived(account: MemoryAccount): boolean {
    if (account !== this.#finishing) return false;
    this.#finishing = undefined;
    return true;
  }

  /** A slow sender loses its turn, for as long as the unfinished requests that this leaves stay bounded. */
  onCheck(): void {
    const { receiving, requestBytesMax } = this.#ledger;
    if (++this.#turnChecks > TURN_CHECKS && receiving < requestBytesMax) this.#finishing = undefined;
  }

  serve(): void {
    for (const [account, resume] of [...this.#paused]) {
      if (!account.isClosed && !this.mayReceive(account)) {
        if (this.#finishing !== undefined || !this.#ledger.hasFinishedRequests) continue;
        this.#finishing = account;
        this.#turnChecks = 0;
      }
      this.#paused.delete(account);
      if (!account.isClosed) resume();
    }
  }
}
