/** One call of a script, as the function of a transaction. It may run several times, each time with the same random seed. */

import { fitsAllDatabases } from '../../../base/databases.ts';
import { definite } from '../../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../../base/limits.ts';
import { encodedBytesMax } from '../../../ops/sequence.ts';
import { ScriptLimitError } from '../../../scripting/limits.ts';
import type { RunRequest, RunResult, Script, ScriptValue } from '../../../scripting/script.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import { ReplyError } from '../errors.ts';
import { bytesOfReply, errorReply, type Reply } from '../replies.ts';
import { LuaSteps } from '../scripts/lua-steps.ts';
import type { Session, ViewRequest } from './command-context.ts';
import { ScriptCalls } from './script-calls.ts';
import { ScriptGuesses } from './script-guesses.ts';
import { writeValue } from './script-values.ts';

/** A void run is useful only for the keys and pages that it discovers, so it ends after this many calls without a new one. */
const FRUITLESS_CALLS_MAX = 100;
/** The cost of preparing the interpreter for a run. */
const RUN_STEPS = 1000;
const MAY_WRITE = 'ERR Can not execute a script with write flag using *_ro command.';

export interface ScriptArguments {
  readonly keys: readonly Uint8Array[];
  readonly argv: readonly Uint8Array[];
  readonly isReadOnly: boolean;
}

/** @throws ReplyError if the call is read-only, but the script's flags allow writes. */
export function scriptRequest(
  session: Session,
  script: Script,
  { keys, argv, isReadOnly: isReadOnlyCall }: ScriptArguments,
): ViewRequest<Reply> {
  const hasNoWrites = script.flags?.has('no-writes');
  if (isReadOnlyCall && hasNoWrites === false) throw new ReplyError(MAY_WRITE);
  const isReadOnly = isReadOnlyCall || hasNoWrites === true;
  const { random, scripts } = session.host;
  const { engine } = scripts;
  const seed = random.u32();
  const calls = new ScriptCalls(session, isReadOnly);
  const guesses = new ScriptGuesses();

  function execute(view: TransactionView, lua: LuaSteps): RunResult {
    const discovery = guesses.begin(view);
    const call: RunRequest['call'] = (args, protocol, meter) => {
      let value: ScriptValue;
      try {
        value = discovery.onReply(args, calls.run(view, args, protocol, meter));
      } catch (error) {
        // Only a run that ends with a limit reports its steps.
        throw view.hasExceededLimit ? new ScriptLimitError('steps', error) : error;
      }
      // Neither run counts, so nobody sees this error.
      if (view.hasExceededLimit || discovery.fruitlessCalls > FRUITLESS_CALLS_MAX)
        throw new ScriptLimitError('steps');
      meter.allow(lua.stepsMax);
      return value;
    };
    // As in Redis, a SELECT lasts only until the end of the script.
    const result = view.inDatabase(view.database, () =>
      engine.run(script, { keys, argv, seed, stepsMax: lua.stepsMax, call }),
    );
    guesses.end(discovery, result.outcome);
    return result;
  }

  function run(view: TransactionView): Reply {
    const lua = new LuaSteps();
    const before = calls.sharedSteps;
    const result = execute(view, lua);
    lua.spend(RUN_STEPS + result.steps, calls.sharedSteps - before);
    view.keepResult(encodedBytesMax(result.reply));
    if (result.outcome !== 'stopped') return replyOf(result.reply);
    // A void run that stopped early is simply repeated.
    if (result.isOutOfSteps && !view.isVoid && view.limitError === undefined) lua.meter.exhaust();
    throw new ReplyError(errorTextIn(result.reply));
  }

  // A script may wait behind long scripts, and for other nodes that contend for its keys.
  return {
    keys: keys.every(isDeclarable) ? keys : keys.filter(isDeclarable),
    isReadOnly,
    timeoutMs: REQUEST_TIMEOUT_MS_MAX,
    run,
    script: {
      sha: script.sha,
      functionName: script.functionName,
      source: script.source,
      keys,
      argv,
      isReadOnly,
    },
  };
}

/** See `ignoresKey`. */
function isDeclarable(key: Uint8Array): boolean {
  return fitsAllDatabases(key.length);
}

/** Checks the size of a script's reply before the commit. An error is exempt, because its sender truncates it. */
export function limitedReply(reply: Reply, view: TransactionView, protocol: 2 | 3, bytesMax: number): Reply {
  if (view.isVoid || reply.errorText !== undefined) return reply;
  const bytes = bytesOfReply(reply, protocol);
  if (bytes.length > bytesMax)
    view.abort(definite('TOO_LARGE', `the script's reply is over the limit of ${bytesMax} bytes`));
  return (writer) => writer.raw(bytes);
}

function replyOf(value: ScriptValue): Reply {
  const text = errorTextIn(value);
  return text === undefined ? (reply) => writeValue(reply, value) : errorReply(text);
}

function errorTextIn(value: ScriptValue): string | undefined {
  return typeof value === 'object' && value !== null && 'type' in value && value.type === 'error'
    ? value.text
    : undefined;
}
