/**
 * Helps a script that loops over undeclared keys to discover many of them in one run.
 *
 * A key that the view lacks reads as absent, which ends a script such as `n = n + redis.call('GET', k)` at each new key. Once that has
 * happened a few times, such a call instead gets a *guess*: the true reply to a similar, earlier call, which has the form that the script
 * expects. The call has made the run void by then, so a guess decides only which keys the next run has.
 *
 * The same holds for a call that lacks a page of a collection.
 */
import { latin1 } from '../../../base/bytes.ts';
import { KvError } from '../../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../../base/limits.ts';
import { encodedBytesMax } from '../../../ops/sequence.ts';
import type { RunResult, ScriptValue } from '../../../scripting/script.ts';
import type { CallContext } from '../../../service/call-context.ts';
import { isStopped } from '../../../transactions/long/allowance.ts';
import type { TransactionOutcome, TransactionRequest } from '../../../transactions/request.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { Session } from './command-context.ts';

/** The runs that must end early before the first guess. Guesses that do not help double the number. */
const EARLY_ENDS_MIN = 3;
/** A run may guess this often, or as often as it has had true replies. */
const GUESSES_MIN = 16;
const SAMPLES_MAX = 256;
const SAMPLE_BYTES_MAX = 64 * 1024;
/** Calls are compared by their command, key and field. */
const COMPARED_WORDS = 3;
const COMPARED_BYTES = 128;
/** Numbers, digests and UUIDs. */
const IDS = /[\da-f-]{8,}|\d+/g;

/**
 * Runs a transaction whose scripts may guess. It keeps the keys of wrong guesses, so if it then exceeds a limit, it starts again
 * without guesses.
 */
export function transactGuessing<R>(
  { store, host }: Session,
  request: TransactionRequest<R>,
  context: CallContext,
): Promise<TransactionOutcome<R>> {
  const startMs = host.clock.monotonicMs();
  let hasGuessed = false;
  const run = (view: TransactionView): R => {
    view.onGuess = () => {
      hasGuessed = true;
    };
    return request.run(view);
  };
  return store.transact({ ...request, run }, context).catch((error: unknown) => {
    if (!(hasGuessed && error instanceof KvError && error.definite && error.code === 'TOO_LARGE'))
      throw error;
    // Needless keys cost a script no steps.
    if (isStopped(error)) throw error;
    if (context.terms.timeout === 'none') return store.transact(request, context);
    const endMs = startMs + ((request.timeoutMs ?? store.timeoutMs) || REQUEST_TIMEOUT_MS_MAX);
    const timeoutMs = Math.max(1, Math.ceil(endMs - host.clock.monotonicMs()));
    return store.transact({ ...request, timeoutMs }, context);
  });
}

/** Decides which runs of one script request guess. */
export class ScriptGuesses {
  #earlyEnds = 0;
  #earlyEndsMin = EARLY_ENDS_MIN;
  /** Of the last run that ended early. */
  #fruitfulCalls = 0;

  begin(view: TransactionView): Discovery {
    return new Discovery(view, this.#earlyEnds >= this.#earlyEndsMin);
  }

  end({ fruitfulCalls, isGuessing, didLastCallMiss }: Discovery, outcome: RunResult['outcome']): void {
    if (fruitfulCalls === 0) return;
    if (isGuessing) {
      if (fruitfulCalls <= this.#fruitfulCalls) this.#earlyEndsMin *= 2;
    } else if (outcome === 'raised' || (didLastCallMiss && fruitfulCalls < GUESSES_MIN)) {
      this.#earlyEnds++;
      this.#fruitfulCalls = fruitfulCalls;
    }
  }
}

/** Follows the calls of one run. A call *misses* if it touches a key or a page that the view lacks. */
class Discovery {
  /** The calls that have added a key or a page for the next run. */
  fruitfulCalls = 0;
  /** The calls since the last of those, once a call has missed. */
  fruitlessCalls = 0;
  didLastCallMiss = false;
  readonly #view: TransactionView;
  /** The latest true replies, by {@link patternsOf} their calls. */
  readonly #samples: Map<string, ScriptValue> | undefined;
  /** Those of the scripts before this one on the view. */
  readonly #earlierMisses: number;
  #misses: number;
  #discovered: number;
  #trueReplies = 0;
  #guesses = 0;

  constructor(view: TransactionView, isGuessing: boolean) {
    this.#view = view;
    this.#samples = isGuessing ? new Map() : undefined;
    this.#earlierMisses = view.misses;
    this.#misses = view.misses;
    this.#discovered = view.discovered;
  }

  get isGuessing(): boolean {
    return this.#samples !== undefined;
  }

  /** Call it after each command. @returns the reply for the script. */
  onReply(args: RequestArguments, reply: ScriptValue): ScriptValue {
    this.#count();
    const samples = this.#samples;
    if (samples === undefined) return reply;
    if (this.didLastCallMiss) return this.#guess(samples, args) ?? reply;
    if (this.#guesses > 0) return reply;
    this.#trueReplies++;
    if (samples.size >= SAMPLES_MAX) samples.clear();
    if (encodedBytesMax(reply) <= SAMPLE_BYTES_MAX)
      for (const pattern of patternsOf(args)) samples.set(pattern, reply);
    return reply;
  }

  #count(): void {
    const { misses, discovered } = this.#view;
    if (discovered > this.#discovered) {
      this.fruitfulCalls++;
      this.fruitlessCalls = 0;
    } else if (misses > this.#earlierMisses) this.fruitlessCalls++;
    this.didLastCallMiss = misses > this.#misses;
    this.#misses = misses;
    this.#discovered = discovered;
  }

  #guess(samples: ReadonlyMap<string, ScriptValue>, args: RequestArguments): ScriptValue | undefined {
    const { lacksPages, onGuess } = this.#view;
    // A run that lacks pages adds no more keys, so a wrong guess leaves nothing behind.
    if (!lacksPages && onGuess === undefined) return undefined;
    if (++this.#guesses > Math.max(GUESSES_MIN, this.#trueReplies)) return undefined;
    const pattern = patternsOf(args).find((each) => samples.has(each));
    if (pattern === undefined) return undefined;
    if (!lacksPages) onGuess!();
    return samples.get(pattern);
  }
}

/** What similar calls have in common, most specific first. */
function patternsOf(args: RequestArguments): string[] {
  const [command, key, field] = Array.from({ length: Math.min(args.count, COMPARED_WORDS) }, (_, i) =>
    latin1(args.bytes, args.start(i), Math.min(args.length(i), COMPARED_BYTES)).replace(IDS, '#'),
  );
  return [`${command} ${key} ${field}`, `${command} * ${field}`, command!];
}
