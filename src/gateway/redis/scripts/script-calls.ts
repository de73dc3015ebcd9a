/** `redis.call` for one request: decides whether a script may run a command, with Redis 7.0's errors, and runs it on a view. */
import { LimitError, SCRIPT_MEMORY_BYTES_MAX } from '../../../scripting/limits.js';
import type { ScriptValue, StepMeter } from '../../../scripting/script.js';
import type { TransactionView } from '../../../transactions/view.js';
import { RequestArguments } from '../../../wire/resp/request-parser.js';
import { findDenied, refusalOf } from '../authorization.js';
import { takesArguments } from '../command.js';
import type { KnownCommand } from '../command-table.js';
import type { RedisSession } from '../session.js';
import { runOnView } from '../view-commands.js';
import { valueOfReply } from './script-values.js';

const UNKNOWN = 'ERR Unknown Redis command called from script';
const WRONG_ARGUMENTS = 'ERR Wrong number of args calling Redis command from script';
const NOT_ALLOWED = 'ERR This Redis command is not allowed from script';
const NEEDS_KEYS = `${NOT_ALLOWED}, because it is not a command on named keys; send it outside the script`;
const READ_ONLY = 'ERR Write commands are not allowed from read-only scripts.';
const COMMAND_DENIED = "ERR The user executing the script can't run this command or subcommand";
const KEY_DENIED =
  "ERR The user executing the script can't access at least one of the keys mentioned in the command arguments";
const CHANNEL_DENIED =
  "ERR The user executing the script can't publish to the channel mentioned in the command";
/** The commands without keys that reply at once, and have no effect before the commit. */
const KEYLESS: ReadonlySet<string> = new Set(['ping', 'echo', 'time', 'select', 'publish', 'spublish']);

// The engine charges a fixed price for each call. These cover the commands that can take much longer.
const BYTES_PER_STEP = 8;
/** An exception captures a stack trace. */
const FAILURE_STEPS = 2000;
/** Counting a message's receivers tries every pattern. */
const STEPS_PER_PATTERN = 4;
/** These commands use arbitrary-precision arithmetic. */
const STEPS_PER_WORD: Readonly<Record<string, number>> = { incrbyfloat: 3000, bitfield: 150 };

export class ScriptCalls {
  readonly #session: RedisSession;
  readonly #isReadOnly: boolean;
  /** The ACL log gets a request's first denial, however often the script runs. */
  #hasLoggedDenial = false;

  constructor(session: RedisSession, isReadOnly: boolean) {
    this.#session = session;
    this.#isReadOnly = isReadOnly;
  }

  run(view: TransactionView, words: readonly Uint8Array[], protocol: 2 | 3, meter: StepMeter): ScriptValue {
    const args = RequestArguments.of(words);
    const command = this.#session.host.commands.resolve(args, 0);
    if (command === undefined) return { type: 'error', text: UNKNOWN };
    const text = this.#refusalOf(view, command, args);
    if (text !== undefined) return { type: 'error', text };
    meter.charge((STEPS_PER_WORD[command.name] ?? 0) * words.length);
    if (command.order === 'publish')
      meter.charge(this.#session.host.service.pubsub.patternsTried * STEPS_PER_PATTERN);
    const before = view.processedBytes;
    let paidBytes = 0;
    // A key that is named many times makes a reply far larger than what the view has processed.
    const beforeValues = (valuesBytes: number): void => {
      if (valuesBytes > SCRIPT_MEMORY_BYTES_MAX) throw new LimitError('memory');
      meter.charge(valuesBytes / BYTES_PER_STEP);
      paidBytes = valuesBytes;
    };
    const { bytes, hasFailed } = runOnView(this.#session, view, command, args, protocol, { beforeValues });
    const unpaidBytes = Math.max(0, view.processedBytes - before - paidBytes);
    meter.charge(unpaidBytes / BYTES_PER_STEP + (hasFailed ? FAILURE_STEPS : 0));
    return valueOfReply(bytes);
  }

  #refusalOf(view: TransactionView, command: KnownCommand, args: RequestArguments): string | undefined {
    const { flags, keys, group, permission } = command;
    if (!takesArguments(command, args.count)) return WRONG_ARGUMENTS;
    if (flags.includes('noscript')) return NOT_ALLOWED;
    const { access } = this.#session.store;
    const { grants } = access.principal;
    const denied = grants === undefined ? 'command' : findDenied(grants, command, args, view.database)?.what;
    if (denied !== undefined) {
      // A void run may have taken a path that the real one will not.
      if (!this.#hasLoggedDenial && !view.isVoid) {
        this.#hasLoggedDenial = true;
        refusalOf(access, command, args, view.database);
      }
      if (denied === 'command') return COMMAND_DENIED;
      return command.topics === undefined ? KEY_DENIED : CHANNEL_DENIED;
    }
    if (this.#isReadOnly && (flags.includes('write') || command.order === 'publish')) return READ_ONLY;
    if (group === 'quoral') return NOT_ALLOWED;
    return keys !== undefined || KEYLESS.has(permission.name) ? undefined : NEEDS_KEYS;
  }
}
