/** The record of one pipeline, which its client completes as the replies arrive. */
import type { Reply } from '../../clients/resp-reply.ts';
import { RecordedTransaction } from '../recorded-transaction.ts';
import type { Command } from './commands.ts';

/** How the client goes on after its last request. */
export type Ending = 'read' | 'half-close' | 'close';

export class SentPipeline {
  /** The connection. */
  readonly by: string;
  readonly commands: readonly Command[];
  /** One for each command. Its outcome is unknown until the reply has come. */
  readonly records: readonly RecordedTransaction[];
  #answered = 0;
  /** The replies so far to the requests of the next command. */
  #replies: Reply[] = [];

  /** Create it just before the first byte is sent. */
  constructor(by: string, commands: readonly Command[], now: () => number) {
    this.by = by;
    this.commands = commands;
    this.records = commands.map(({ attempted }) => {
      const record = new RecordedTransaction(by, now);
      record.sending(attempted);
      return record;
    });
  }

  get requests(): (readonly string[])[] {
    return this.commands.flatMap(({ requests }) => requests);
  }

  get isAnswered(): boolean {
    return this.#answered === this.commands.length;
  }

  /** The client could not connect. */
  onNotSent(): void {
    for (const record of this.records) record.conflicted();
  }

  /** Takes the reply to the next request. */
  onReply(reply: Reply): void {
    const command = this.commands[this.#answered]!;
    if (this.#replies.push(reply) < command.requests.length) return;
    const [first] = this.#replies;
    this.#replies = [];
    const record = this.records[this.#answered++]!;
    if (reply.kind !== 'error') return record.succeeded(command.accesses(reply));
    // Behind a refused MULTI, the commands have run one by one, unless the node has refused those too.
    const mayHaveRun = first !== reply && first!.kind === 'error';
    record.failed(reply.text, !mayHaveRun && !reply.text.includes('it may have happened'));
  }
}
