/** Collects the local replica's replies to a batch of records. A record's request id is its index in the batch. */

import type { Reply } from '../reply.ts';
import { ReplicaClient } from './replica-client.ts';

export class Outcomes extends ReplicaClient {
  override readonly isBackground = true;
  /** Resolves after the last reply: for each record, whether it or a newer version is in the log. */
  readonly all: Promise<boolean[]>;
  readonly #isInLog: boolean[];
  #remaining: number;
  #resolve: (outcomes: boolean[]) => void = () => {};

  constructor(records: number) {
    super();
    this.#remaining = records;
    this.#isInLog = new Array(records).fill(false);
    this.all = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    if (records === 0) this.#resolve([]);
  }

  override onReply(index: number, reply: Reply): void {
    this.setOutcome(index, reply.isInLog);
  }

  /** Call this directly for a record that was not sent to the replica. */
  setOutcome(index: number, isInLog: boolean): void {
    this.#isInLog[index] = isInLog;
    if (--this.#remaining === 0) this.#resolve(this.#isInLog);
  }
}
