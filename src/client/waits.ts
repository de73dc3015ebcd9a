/**
 * Runs the commands that wait, such as BLPOP, and repeats them on another node after a failure.
 *
 * A reply may carry an element that exists nowhere else, so the client never abandons one. To end a wait, it asks the node to
 * reply now, and an element that the node has already popped wins over the abort.
 */
import { equalBytes, toBytes } from '../base/bytes.ts';
import { definite, KvError, requireKvError } from '../base/errors.ts';
import { type WaitArgument, withWait } from '../collections/wait-argument.ts';
import type { Clock } from '../ports/clock.ts';
import type { Random } from '../ports/random.ts';
import type { Reply } from '../wire/resp/reply-reader.ts';
import { on } from './collections/arguments.ts';
import { asText, firstOf } from './collections/results.ts';
import type { Dispatcher } from './dispatcher.ts';
import { signalOf } from './options/options.ts';
import { blockRequest, type Command, checkCommand, commandRequest } from './requests/command-request.ts';
import { AbortWatch } from './timing/abort-watch.ts';
import { Pauses } from './timing/pauses.ts';
import { withEarlierDoubt } from './transport/errors.ts';
import type { Request } from './transport/request.ts';
import { WAITS_MAX } from './transport/request-table.ts';
import { retryDelayMs } from './transport/retry.ts';

const NEW_ENTRIES = toBytes('$');

export interface WaitPorts {
  readonly dispatcher: Dispatcher;
  readonly clock: Clock;
  readonly random: Random;
  readonly mayRetry: boolean;
}

export class Waits {
  readonly #ports: WaitPorts;
  readonly #pauses: Pauses;
  readonly #running = new Map<AbortController, Promise<Reply>>();
  readonly #aborts = new AbortWatch<AbortController>((ending) => ending.abort());

  constructor(ports: WaitPorts) {
    this.#ports = ports;
    this.#pauses = new Pauses(ports.clock);
  }

  /** @throws KvError */
  async run(command: Command, wait: WaitArgument): Promise<Reply> {
    if (this.#running.size >= WAITS_MAX)
      throw definite('BUSY', `a client can have at most ${WAITS_MAX} calls that wait; use another client`);
    const [signal, ending] = [signalOf(command.options), new AbortController()];
    if (signal?.aborted) ending.abort();
    else if (signal !== undefined) this.#aborts.add(signal, ending);
    const reply = this.#repeat({ ...command, options: { ...command.options, signal: ending.signal } }, wait);
    this.#running.set(ending, reply);
    try {
      return await reply;
    } catch (error) {
      throw error instanceof KvError && error.code === 'ABORTED' ? endedError(command, error) : error;
    } finally {
      this.#running.delete(ending);
      if (signal !== undefined) this.#aborts.remove(signal, ending);
    }
  }

  /** Ends all waits, and resolves when each has its outcome. */
  async close(): Promise<void> {
    for (const ending of this.#running.keys()) ending.abort();
    await Promise.allSettled(this.#running.values());
  }

  async #repeat(command: Command, wait: WaitArgument): Promise<Reply> {
    const { dispatcher, clock, random, mayRetry } = this.#ports;
    const deadlineMs = clock.monotonicMs() + (wait.waitMs ?? 0);
    let { args } = command;
    let isInDoubt = false;
    let request: Request | undefined;
    for (let failures = 1; ; failures++) {
      try {
        if (command.name === 'xread') args = await this.#withFixedIds({ ...command, args });
        const avoid = request?.avoid;
        request = blockRequest({ ...command, args }, dispatcher.timeouts.requestMs);
        request.avoid = avoid;
        return (await dispatcher.run(request)) as Reply;
      } catch (thrown) {
        const error = requireKvError(thrown);
        const delayMs = retryDelayMs(failures, random);
        const leftMs = deadlineMs - clock.monotonicMs() - delayMs;
        const final = dispatcher.finalError(error);
        if (final !== undefined || !mayRetry || leftMs <= 0)
          throw withEarlierDoubt({ isInDoubt }, final ?? error);
        if (request !== undefined)
          dispatcher.diagnostics?.onRetry(request, error, failures, request.avoid?.address);
        isInDoubt ||= !error.definite;
        args = withWait(args, wait, leftMs);
        await this.#pauses.wait(delayMs, command.options.signal);
      }
    }
  }

  /** Replaces `$`, with which a repeated XREAD would miss the entries between its attempts. */
  async #withFixedIds({ args, keys, options }: Command): Promise<Uint8Array[]> {
    const { dispatcher } = this.#ports;
    const { signal, timeoutMs } = options;
    const fixedId = async (key: Uint8Array, id: Uint8Array): Promise<Uint8Array> => {
      if (!equalBytes(id, NEW_ENTRIES)) return id;
      const read = checkCommand(on('xrevrange', key, '+', '-', 'COUNT', 1), { signal, timeoutMs });
      const last = (await dispatcher.run(commandRequest(read, dispatcher.timeouts.requestMs))) as Reply;
      return toBytes(firstOf(firstOf(asText))(last) ?? '0');
    };
    const first = args.length - keys.length;
    return [
      ...args.slice(0, first),
      ...(await Promise.all(keys.map((key, i) => fixedId(key, args[first + i]!)))),
    ];
  }
}

function endedError({ name, options: { signal } }: Command, cause: KvError): KvError {
  const doubt = cause.definite ? '' : '; an earlier attempt may have taken effect';
  const [code, event] = signal?.aborted
    ? (['ABORTED', 'was aborted'] as const)
    : (['CLOSED', 'ended: the client is closed'] as const);
  return new KvError(code, `${name.toUpperCase()} ${event}${doubt}`, {
    definite: cause.definite,
    cause: signal?.reason,
  });
}
