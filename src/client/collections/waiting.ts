/** The option that turns a pop or a read into its blocking command. */
import type { BytesLike } from '../../base/bytes.ts';
import { timeoutText } from '../../collections/wait-argument.ts';
import { waitOr } from '../options/options.ts';
import type { GivenCommand } from '../requests/command-request.ts';
import { listOf } from '../requests/iterables.ts';
import { keyBytes } from '../requests/operations.ts';
import { countOf } from './arguments.ts';
import { type Converter, itemAt } from './results.ts';

export interface WaitOptions {
  /**
   * How long to wait in ms if there is nothing to return, or `Infinity`. Default: 0. `timeoutMs` does not limit the wait, which
   * continues on another node if its node fails. An element that was popped just before `signal` fired is still returned.
   */
  readonly waitMs?: number | undefined;
}

export const WAIT = ['waitMs'];

/** The timeout of the blocking command, by default in seconds; undefined if the call does not wait. */
export function timeoutOf(options: WaitOptions | undefined, unitMs = 1000): string | undefined {
  const waitMs = options?.waitMs === Infinity ? Infinity : waitOr(options?.waitMs);
  return waitMs === 0 ? undefined : timeoutText(waitMs, unitMs);
}

/** For a command whose blocking form only adds a timeout at the end. */
export function orBlocking(command: GivenCommand, options?: WaitOptions): GivenCommand {
  const timeout = timeoutOf(options);
  return timeout === undefined ? command : { name: `b${command.name}`, args: [...command.args, timeout] };
}

/** LMPOP or ZMPOP, or its blocking form. */
export function multiPop(
  name: 'lmpop' | 'zmpop',
  { keys, side, count }: { keys: Iterable<BytesLike>; side: string; count: number },
  options?: WaitOptions,
): GivenCommand {
  const [all, timeout] = [listOf(keys, 'keys').map(keyBytes), timeoutOf(options)];
  const args = [all.length, ...all, side, 'COUNT', countOf(count)];
  return timeout === undefined ? { name, args } : { name: `b${name}`, args: [timeout, ...args] };
}

/** Skips the key with which a blocking pop begins its reply. */
export function popped<T>(convert: Converter<T>, options?: WaitOptions): Converter<T> {
  return options?.waitMs ? (reply) => convert(itemAt(reply, 1)) : convert;
}

/** For {@link multiPop} with a count of 1. */
export function keyAndFirst<K, T>(asKey: Converter<K>, convert: Converter<T>): Converter<[K, T] | null> {
  return (reply) =>
    reply.type === 'nil' ? null : [asKey(itemAt(reply, 0)), convert(itemAt(itemAt(reply, 1), 0))];
}
