/** Writes the load's commands as Redis clients send them, without a string or an array for each. */
import { createHash } from 'node:crypto';
import { copyRange } from '../../src/base/bytes.ts';
import type { ByteSink } from '../../src/wire/resp/reply-writer.ts';
import { KEY_BYTES, type Payload } from '../load/payload.ts';

const LINE_END = Buffer.from('\r\n');
const GET = Buffer.from(`*2\r\n$3\r\nGET\r\n$${KEY_BYTES}\r\n`);
const INCR = Buffer.from(`*2\r\n$4\r\nINCR\r\n$${KEY_BYTES}\r\n`);
const SET = Buffer.from(`*3\r\n$3\r\nSET\r\n$${KEY_BYTES}\r\n`);
const SET_EXPIRING = Buffer.from(`*5\r\n$3\r\nSET\r\n$${KEY_BYTES}\r\n`);
const MULTI = encodeCommands([['MULTI']]);
const EXEC = encodeCommands([['EXEC']]);

const LIMITER = `local count = redis.call('INCR', KEYS[1])
if count == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
return count`;
const LIMITER_SHA = createHash('sha1').update(LIMITER).digest('hex');
/** Longer than a run, so that no expired counter is collected during another load's turn. */
const LIMITER_WINDOW_MS = 3_600_000;
const EVAL = Buffer.from(`*5\r\n${bulkStrings(['EVAL', LIMITER, '1'])}$${KEY_BYTES}\r\n`);
const EVALSHA = Buffer.from(`*5\r\n${bulkStrings(['EVALSHA', LIMITER_SHA, '1'])}$${KEY_BYTES}\r\n`);
const LIMITER_END = Buffer.from(`\r\n${bulkStrings([`${LIMITER_WINDOW_MS}`])}`);

export class CommandWriter {
  readonly #sink: ByteSink;
  readonly #payload: Payload;
  /** The bytes between a key and its value. */
  readonly #valueLength: Uint8Array;
  readonly #setStart: Uint8Array;
  readonly #setEnd: Uint8Array;
  readonly #setBytes: number;
  #limiterStart = EVAL;
  #at = 0;

  /** @param ttlMs makes every key that is set expire. */
  constructor(sink: ByteSink, payload: Payload, ttlMs?: number) {
    this.#sink = sink;
    this.#payload = payload;
    this.#valueLength = Buffer.from(`\r\n$${payload.valueBytes}\r\n`);
    this.#setStart = ttlMs === undefined ? SET : SET_EXPIRING;
    this.#setEnd = ttlMs === undefined ? LINE_END : Buffer.from(`\r\n${bulkStrings(['PX', `${ttlMs}`])}`);
    this.#setBytes =
      this.#setStart.length + KEY_BYTES + this.#valueLength.length + payload.valueBytes + this.#setEnd.length;
  }

  get(key: number): void {
    this.#at = this.#sink.reserve(GET.length + KEY_BYTES + LINE_END.length);
    this.#append(GET);
    this.#append(this.#payload.key(key));
    this.#append(LINE_END);
  }

  set(key: number): void {
    this.#at = this.#sink.reserve(this.#setBytes);
    this.#append(this.#setStart);
    this.#append(this.#payload.key(key));
    this.#append(this.#valueLength);
    this.#append(this.#payload.value(key));
    this.#append(this.#setEnd);
  }

  increment(key: number): void {
    this.#at = this.#sink.reserve(INCR.length + KEY_BYTES + LINE_END.length);
    this.#append(INCR);
    this.#append(this.#payload.counter(key));
    this.#append(LINE_END);
  }

  /** The first call sends the script, and later ones only its hash. */
  limit(key: number): void {
    this.#at = this.#sink.reserve(this.#limiterStart.length + KEY_BYTES + LIMITER_END.length);
    this.#append(this.#limiterStart);
    this.#append(this.#payload.limit(key));
    this.#append(LIMITER_END);
    this.#limiterStart = EVALSHA;
  }

  /** Sets `count` consecutive keys in one transaction. */
  setTogether(firstKey: number, count: number): void {
    this.raw(MULTI);
    for (let i = 0; i < count; i++) this.set(firstKey + i);
    this.raw(EXEC);
  }

  /** Appends a command that is already encoded. */
  raw(command: Uint8Array): void {
    this.#at = this.#sink.reserve(command.length);
    this.#append(command);
  }

  #append(part: Uint8Array): void {
    copyRange(this.#sink.bytes, this.#at, part, 0, part.length);
    this.#at += part.length;
  }
}

/** WAIT replies once `replicas` replicas have the connection's writes, or after `timeoutMs`. */
export function waitCommand(replicas: number, timeoutMs: number): Uint8Array {
  return encodeCommands([['WAIT', `${replicas}`, `${timeoutMs}`]]);
}

/** Encodes any commands whose arguments are ASCII. */
export function encodeCommands(commands: readonly (readonly string[])[]): Uint8Array {
  return Buffer.from(commands.map((args) => `*${args.length}\r\n${bulkStrings(args)}`).join(''), 'latin1');
}

function bulkStrings(args: readonly string[]): string {
  return args.map((word) => `$${word.length}\r\n${word}\r\n`).join('');
}
