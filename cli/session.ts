/**
 * The context passed to every kvcli command: a client, an output and the global options. Commands do not touch
 * processes, sockets or argument parsing, so tests can run them against an in-memory client.
 */

import { definite } from '../src/base/errors.ts';
import type { Clock } from '../src/ports/clock.ts';
import type { Network } from '../src/ports/network.ts';
import type { Reply } from '../src/wire/resp/reply-reader.ts';
import type { Access } from './access.ts';
import type { CliClient, RequestOptions, RingMember } from './client.ts';
import type { Output } from './output/output.ts';
import type { ByteEncoding } from './text/byte-encoding.ts';

/** 0: success. 1: key not found or condition not met. 2: error. `lock` passes on any code of its command. */
export type ExitCode = number;
export const DONE: ExitCode = 0;
export const ABSENT: ExitCode = 1;
export const FAILED: ExitCode = 2;

/** The global options of one command. */
export interface Settings {
  /** Print one JSON value per line instead of text. */
  readonly json: boolean;
  /** Convert the JSON output to CSV rows. */
  readonly csv: boolean;
  /** Read quorum; undefined for the cluster's. */
  readonly r: number | undefined;
  /** Write quorum; undefined for the cluster's. */
  readonly w: number | undefined;
  /** The timeout of each request; undefined for the client library's default. */
  readonly timeoutMs: number | undefined;
  /** The encoding of values in arguments and output. */
  readonly values: ByteEncoding;
  /** The encoding of keys in arguments and output. */
  readonly keys: ByteEncoding;
}

export interface SendOptions {
  /** Use RESP3 for this command. */
  readonly resp3: boolean;
  readonly onPush: (push: Reply) => void;
}

export interface RedisSender {
  /** @throws KvError if no reply arrives; indeterminate once the command has been sent. */
  send(session: Session, args: readonly string[], options: SendOptions): Promise<Reply>;
}

export interface Session {
  readonly settings: Settings;
  readonly output: Output;
  /** The addresses given by the user, in the order in which they are tried. */
  readonly hosts: readonly string[];
  /** The database from SELECT, `--db`, the URL or `$QUORAL_DB`, which `client` applies by itself. Undefined if none is named. */
  readonly db?: number | undefined;
  /** Connects at the first call; later calls get the same client. */
  readonly client: () => Promise<CliClient>;
  /** Carries the user's Redis commands, on one connection for all lines of a prompt or a script. */
  readonly redis: RedisSender;
  /** Standard input. Undefined when it carries the commands themselves. */
  readonly input: AsyncIterable<Uint8Array> | undefined;
  /** Set for piped commands: every result ends with a newline, and a missing key prints an empty line. */
  readonly isPiped: boolean;
  /** For the Redis protocol, which the client library does not implement. */
  readonly network: (tls: Access['tls']) => Network;
  /** The credentials and TLS settings, which `client` applies by itself. */
  readonly access: () => Promise<Access>;
  readonly clock: Clock;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Aborted when the user interrupts the command. */
  readonly signal: AbortSignal;
  /** Each member's fraction of all replica placements, in the order of `members`. */
  readonly shares: (members: readonly RingMember[], replicas: number) => Promise<readonly number[]>;
}

/** The options of a read. Without `signal`, an interrupt waits for the request to finish. */
export function readOptions(settings: Settings, signal?: AbortSignal): RequestOptions {
  return { ...requestOptions(settings, signal), ...(settings.r === undefined ? {} : { r: settings.r }) };
}

/** The options of a write. Without `signal`, an interrupt waits for the request to finish. */
export function writeOptions(settings: Settings, signal?: AbortSignal): RequestOptions {
  return { ...requestOptions(settings, signal), ...(settings.w === undefined ? {} : { w: settings.w }) };
}

function requestOptions({ timeoutMs }: Settings, signal: AbortSignal | undefined): RequestOptions {
  return { ...(signal === undefined ? {} : { signal }), ...(timeoutMs === undefined ? {} : { timeoutMs }) };
}

/** Resolves after `delayMs`, or as soon as `signal` is aborted. */
export function pause(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const end = () => {
      clock.clearTimer(timer);
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const timer = clock.setTimer(delayMs, end);
    signal?.addEventListener('abort', end);
  });
}

/** Lets sockets and signals be handled during a long computation. @throws KvError `ABORTED` after an interrupt. */
export async function nextTurn({ clock, signal }: Pick<Session, 'clock' | 'signal'>): Promise<void> {
  await new Promise<void>((resolve) => clock.defer(resolve));
  if (signal.aborted) throw definite('ABORTED', 'interrupted');
}
