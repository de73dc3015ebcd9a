/**
 * The base of the methods on collections, which the client and its transactions share. Each file in this folder adds the
 * methods of one type. A method only describes a command and its result; the subclass decides how the command runs.
 *
 * The type parameters `Read` and `Write` are the options that all reads and all writes take.
 */

import type { ReadOptions } from '../options/options.ts';
import {
  bufferReply,
  type CommandBufferReply,
  type CommandReply,
  textReply,
} from '../requests/command-reply.ts';
import {
  type Command,
  type CommandArgument,
  checkCommand,
  type GivenCommand,
} from '../requests/command-request.ts';
import type { Converter } from './results.ts';

/** The arguments of a command after its name, and then optionally its options. */
export type CommandArguments<Options = ReadOptions> =
  readonly CommandArgument[] | readonly [...CommandArgument[], Options];

export abstract class CommandMethods<Read extends object> {
  /**
   * Runs any of Redis's commands on keys, such as PFADD, RENAME or FCALL. The last argument may be options. A blocking
   * command waits as with `waitMs`, except in a transaction. Unlike the typed methods, a read lists a small hash or set in Redis's order.
   *
   * `await kv.command('ZUNIONSTORE', 'total', 2, 'monday', 'tuesday')`
   *
   * A write to one key takes effect at most once, although it is retried. A command that can have several keys is a
   * transaction, which is not sent again after an error that is not `definite`.
   *
   * Commands on the connection or the server, such as SELECT or MULTI, are refused. A transaction also refuses those that may use
   * keys which it cannot track: scripts and functions, MOVE, COPY with DB, SORT with a pattern, and any with the option STORE.
   *
   * @typeParam T the expected result, which is not checked.
   * @throws KvError `BAD_REQUEST` with Redis's message; `SCRIPT_FAILED` for a script's error; `TOO_LARGE` if the reply exceeds 16 MiB.
   * Outside a transaction, a range or all elements of one key may have any size.
   */
  command<T extends CommandReply = CommandReply>(name: string, ...given: CommandArguments<Read>): Promise<T> {
    const [args, options] = withoutOptions(given);
    return this.call(() => ({ name, args, redisOrder: true }), textReply as Converter<T>, options);
  }

  /** Like {@link command}, but returns elements as bytes. */
  commandBuffer<T extends CommandBufferReply = CommandBufferReply>(
    name: string,
    ...given: CommandArguments<Read>
  ): Promise<T> {
    const [args, options] = withoutOptions(given);
    return this.call(() => ({ name, args, redisOrder: true }), bufferReply as Converter<T>, options);
  }

  /** @param ownOptions the names of the options that this method adds to `Read` or `Write`. */
  protected call<T>(
    build: () => GivenCommand,
    convert: Converter<T>,
    options: object = {},
    ownOptions?: readonly string[],
  ): Promise<T> {
    return this.runCommand(() => checkCommand(build(), options, ownOptions), convert);
  }

  /** @param build throws for invalid arguments, which must become a rejection. */
  protected abstract runCommand<T>(build: () => Command, convert: Converter<T>): Promise<T>;
}

function withoutOptions(args: CommandArguments<object>): [readonly CommandArgument[], object?] {
  const last = args.at(-1);
  // Any other object, such as a Date, is a mistaken argument.
  if (Object.prototype.toString.call(last) !== '[object Object]') return [args as readonly CommandArgument[]];
  return [args.slice(0, -1) as CommandArgument[], last as object];
}
