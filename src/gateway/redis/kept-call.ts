/** Commands of a transaction: their replies are kept until all have one. */

import { copyBytes, wholeOf } from '../../base/bytes.js';
import { definite, KvError } from '../../base/errors.js';
import type { FoundKey, KeyState } from '../../replication/atomic/operation.js';
import { isAbsent, recordBytes, writeHeader } from '../../version/record.js';
import { HeldBytes } from '../../wire/resp/held-bytes.js';
import { ReplyWriter } from '../../wire/resp/reply-writer.js';
import type { Change } from '../atomic/change.js';
import { Call, type RecordReply } from './call.js';
import { hasOneKey } from './command.js';
import { errorText } from './errors.js';
import type { QueuedCommand } from './transaction.js';

export interface KeptReply {
  /** In the client's protocol. */
  readonly bytes: Uint8Array;
  readonly hasFailed: boolean;
}

const ABSENT: KeyState = { value: undefined, expiryMs: 0 };
const NO_RECORD = new Uint8Array(0);

/** One command that asks the coordinator as usual. */
export class KeptCall extends Call {
  readonly #held = new HeldBytes();
  readonly #writer = new ReplyWriter(this.#held);
  #onReply: (reply: KeptReply) => void = () => {};

  /** Carries a command out. */
  run(queued: QueuedCommand): Promise<KeptReply> {
    const { command, args } = queued;
    if (hasOneKey(command, args.count)) {
      const place = command.keys!.first;
      const { hasher } = this.host;
      hasher.hash(args.view(place));
      this.takeKey(args.bytes, args.start(place), args.length(place), hasher.hi, hasher.lo);
    }
    return new Promise((resolve) => this.start(queued, command.begin, resolve));
  }

  protected start(
    { command, name, args }: QueuedCommand,
    begin: QueuedCommand['command']['begin'],
    onReply: (reply: KeptReply) => void,
  ): void {
    this.command = command;
    this.commandName = name;
    this.#onReply = onReply;
    begin(this, args);
  }

  protected override beginReply(): ReplyWriter {
    this.#writer.protocol = this.session.protocol;
    return this.#writer;
  }

  protected override endReply(hasFailed: boolean): void {
    const bytes = copyBytes(this.#held.bytes.subarray(0, this.#held.length));
    this.#held.release();
    this.#onReply({ bytes, hasFailed });
  }
}

/** Commands on one key, one after the other, on what it holds in memory: each has its reply at once. */
export class OneKeyCall extends KeptCall {
  readonly #nowMs: number;
  #found: FoundKey;
  /** What the key is to hold; undefined: nothing has changed. */
  changed: KeyState | undefined;
  /** What the changes have copied. */
  copiedBytes = 0;
  /** What {@link #found} is as a record, once somebody has read it. */
  #record: Uint8Array | undefined;

  constructor(session: Call['session'], found: FoundKey, nowMs: number) {
    super(session);
    this.#found = found;
    this.#nowMs = nowMs;
  }

  /** @param begin in place of the command's own, when that takes several steps. */
  runNow(queued: QueuedCommand, begin = queued.command.begin): KeptReply {
    let kept: KeptReply | undefined;
    this.start(queued, begin, (reply) => {
      kept = reply;
    });
    if (kept === undefined) throw definite('INTERNAL', `${queued.name} takes several steps`);
    return kept;
  }

  override read(reply: RecordReply): void {
    this.#record ??= recordOf(this.#found);
    this.host.statistics.onLookUp(isAbsent(this.#record, 0, this.#record.length));
    reply(this.beginReply(), this.#record, 0, this.#record.length);
    this.endReply(false);
  }

  override write(value: Uint8Array, start: number, length: number, expiryMs: number): void {
    this.#become({ value: value.subarray(start, start + length), expiryMs });
    this.onWritten();
  }

  override remove(): void {
    this.#become(ABSENT);
    this.onWritten();
  }

  override change<T>(change: Change<T>, reply: (reply: ReplyWriter, answer: T) => void): void {
    try {
      const { next, answer } = change(this.#found, this.#nowMs);
      if (next !== undefined) this.#become(next);
      this.answer((writer) => reply(writer, answer));
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      this.fail(errorText(error.code, error.message, error.definite));
    }
  }

  #become(next: KeyState): void {
    this.changed = next;
    this.copiedBytes += next.value?.length ?? 0;
    this.#found = { ...next, version: this.#found.version };
    this.#record = undefined;
  }
}

/** As reads give it, but for what no command looks at: version and checksum. */
function recordOf({ value, expiryMs }: KeyState): Uint8Array {
  if (value === undefined) return NO_RECORD;
  const record = wholeOf(new Uint8Array(recordBytes(value.length, expiryMs)));
  record.bytes.set(value, writeHeader(record, false, expiryMs));
  return record.bytes;
}
