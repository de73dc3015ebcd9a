/** Reads the values of an MGET through the callbacks that GET uses, and holds them until all have arrived. */
import { copyRange } from '../../base/bytes.js';
import { type ErrorCode, KvError } from '../../base/errors.js';
import { KeyWindow } from '../../base/key-window.js';
import type { Origin } from '../../base/origin.js';
import { KeyRef } from '../../ring/key-ref.js';
import type { Responder } from '../../service/session.js';
import { isAbsent, valueStart } from '../../version/record.js';
import type { RequestArguments } from '../../wire/resp/request-parser.js';
import type { CommandContext, Reply } from './command-context.js';
import { ReplyError } from './errors.js';

/** The maximum total size of the values in one reply. */
const REPLY_BYTES_MAX = 256 * 1024 * 1024;
/** Reads that start together share their messages to the replicas. */
const WINDOW = 128;
/** Small values share buffers of up to this size. */
const CHUNK_BYTES_MAX = 64 * 1024;

/** A key that the command names, once or several times. */
interface Wanted {
  readonly argument: number;
  mentions: number;
  /** Holds the value; undefined if the key is absent. */
  chunk: Uint8Array | undefined;
  start: number;
  length: number;
}

export class ManyValues implements Responder {
  readonly origin: Origin;
  readonly #context: CommandContext;
  readonly #args: RequestArguments;
  /** By token. */
  readonly #distinct: Wanted[] = [];
  readonly #inOrder: Wanted[] = [];
  readonly #window: KeyWindow;
  readonly #key = new KeyRef();
  #chunk = new Uint8Array(0);
  #chunkEnd = 0;
  #answered = 0;
  #replyBytes = 0;

  /** @param args every argument after the command's name is a key. They are copied. */
  constructor(context: CommandContext, args: RequestArguments) {
    this.origin = context.origin;
    this.#context = context;
    this.#args = args.clone();
    const byKey = new Map<string, Wanted>();
    for (let argument = 1; argument < args.count; argument++) {
      const key = args.text(argument);
      let wanted = byKey.get(key);
      if (wanted === undefined) {
        wanted = { argument, mentions: 0, chunk: undefined, start: 0, length: 0 };
        byKey.set(key, wanted);
        this.#distinct.push(wanted);
      }
      wanted.mentions++;
      this.#inOrder.push(wanted);
    }
    const start = (token: number): void => this.#get(token);
    this.#window = new KeyWindow({ count: byKey.size, width: WINDOW, stopsOnError: true, start });
  }

  /** @throws the first error of any key. */
  async read(): Promise<Reply> {
    if (this.#distinct.length === 1) await this.#readOnlyKey();
    else {
      const errors = await this.#window.run();
      if (errors.length > 0) throw errors[0];
    }
    return (reply) => {
      reply.array(this.#inOrder.length);
      for (const { chunk, start, length } of this.#inOrder) {
        if (chunk === undefined) reply.nil();
        else reply.bulk(chunk, start, length);
      }
    };
  }

  /** A command on one key may be part of an atomic transaction, or be ordered within its pipeline. */
  async #readOnlyKey(): Promise<void> {
    const wanted = this.#distinct[0]!;
    const { entry } = await this.#context.resultOf(this.#args.copy(1), { op: 'get' });
    if (entry === null) return;
    wanted.chunk = entry.value;
    wanted.length = entry.value.length;
    if (wanted.length * wanted.mentions > REPLY_BYTES_MAX) throw tooLarge();
  }

  #get(token: number): void {
    const { host, session } = this.#context;
    const { hasher } = host;
    const { bytes } = this.#args;
    const { argument } = this.#distinct[token]!;
    const start = this.#args.start(argument);
    const length = this.#args.length(argument);
    hasher.hashRange(bytes, start, length);
    this.#key.set(bytes, start, length, hasher.hi, hasher.lo);
    session.store.get(this.#key, session.store.r, session.store.timeoutMs, this, token);
  }

  onRead(token: number, bytes: Uint8Array, start: number, length: number): void {
    const isMissing = isAbsent(bytes, start, length);
    this.#context.host.statistics.onLookUp(isMissing);
    if (!isMissing) {
      const wanted = this.#distinct[token]!;
      const at = valueStart(bytes, start);
      wanted.length = start + length - at;
      this.#replyBytes += wanted.length * wanted.mentions;
      if (this.#replyBytes > REPLY_BYTES_MAX) return this.#window.onFailed(token, tooLarge());
      this.#keep(wanted, bytes, at);
    }
    this.#answered++;
    this.#window.onDone();
  }

  onWritten(): void {}

  onError(token: number, code: ErrorCode, message: string, definite: boolean): void {
    this.#window.onFailed(token, new KvError(code, message, { definite }));
  }

  #keep(wanted: Wanted, bytes: Uint8Array, at: number): void {
    const { length } = wanted;
    if (this.#chunkEnd + length > this.#chunk.length) {
      const expected = length * (this.#distinct.length - this.#answered);
      this.#chunk = new Uint8Array(Math.max(length, Math.min(expected, CHUNK_BYTES_MAX)));
      this.#chunkEnd = 0;
    }
    copyRange(this.#chunk, this.#chunkEnd, bytes, at, length);
    wanted.chunk = this.#chunk;
    wanted.start = this.#chunkEnd;
    this.#chunkEnd += length;
  }
}

function tooLarge(): ReplyError {
  return new ReplyError(`ERR the values exceed ${REPLY_BYTES_MAX} bytes; ask for fewer keys`);
}
