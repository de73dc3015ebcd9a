/** `redis.call` for one request: decides whether a script may run a command, with Redis's errors, and runs it on a view. */

import { KvError } from '../../../base/errors.ts';
import { currentMeter, spendOnCopy } from '../../../base/work-meter.ts';
import { COMMAND_STEPS, SCRIPT_MEMORY_BYTES_MAX, ScriptLimitError } from '../../../scripting/limits.ts';
import type { ScriptValue, StepMeter } from '../../../scripting/script.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import {
  CHANNEL_DENIAL,
  commandDenial,
  findDenied,
  KEY_DENIAL,
  refusalOf,
} from '../catalog/authorization.ts';
import { takesArguments } from '../catalog/command.ts';
import { unknownInScript } from '../catalog/unknown-commands.ts';
import { errorTextOf } from '../errors.ts';
import type { RunnableCommand, Session } from './command-context.ts';
import { runOnCollection } from './script-collections.ts';
import { valueOfReply } from './script-values.ts';
import { runOnView } from './view-runner.ts';

const WRONG_ARGUMENTS = 'ERR Wrong number of args calling Redis command from script';
const NOT_ALLOWED = 'ERR This Redis command is not allowed from script';
const NEEDS_KEYS = `${NOT_ALLOWED}, because it is not a command on keys; send it outside the script`;
const READ_ONLY = 'ERR Write commands are not allowed from read-only scripts.';
const DENIED = 'ERR ACL failure in script:';

/** The part of a command's steps, beyond the engine's fixed price for a call, that counts against the script's own limit. */
const COMMAND_SHARE = 1 / 2;
/** An exception captures a stack trace. */
const FAILURE_STEPS = 2000;

export class ScriptCalls {
  /** The steps that were charged both to the scripts and to the work meter, over all runs. */
  sharedSteps = 0;
  readonly #session: Session;
  readonly #isReadOnly: boolean;
  /** The ACL log gets a request's first denial, however often the script runs. */
  #hasLoggedDenial = false;

  constructor(session: Session, isReadOnly: boolean) {
    this.#session = session;
    this.#isReadOnly = isReadOnly;
  }

  run(view: TransactionView, args: RequestArguments, protocol: 2 | 3, meter: StepMeter): ScriptValue {
    const { commands } = this.#session;
    const command = commands.resolve(args, 0);
    if (command === undefined) {
      const container = commands.find(args.bytes, args.start(0), args.length(0));
      return { type: 'error', text: unknownInScript(container, args) };
    }
    const text = this.#refusalOf(view, command, args);
    if (text !== undefined) return { type: 'error', text };
    const work = currentMeter()!;
    const before = work.steps;
    let value = runOnCollection(this.#session, view, command, args, protocol);
    let hasFailed = false;
    if (value === undefined || value instanceof KvError) {
      const options = { refusal: value && errorTextOf(value), beforeValues, isInScript: true };
      const reply = runOnView(this.#session, view, command, args, protocol, options);
      value = valueOfReply(reply.bytes);
      hasFailed = reply.hasFailed;
    }
    const steps = work.steps - before;
    const extraSteps = Math.max(0, steps - COMMAND_STEPS) * COMMAND_SHARE;
    meter.charge(extraSteps + (hasFailed ? FAILURE_STEPS : 0));
    this.sharedSteps += Math.min(steps, COMMAND_STEPS) + extraSteps;
    return value;
  }

  #refusalOf(view: TransactionView, command: RunnableCommand, args: RequestArguments): string | undefined {
    const { flags, keys, group } = command;
    if (!takesArguments(command, args.count)) return WRONG_ARGUMENTS;
    if (flags.includes('noscript')) return NOT_ALLOWED;
    const { access } = this.#session.store;
    const { grants } = access.principal;
    const denied = grants === undefined ? 'command' : findDenied(grants, command, args, view.database)?.what;
    if (denied !== undefined) {
      // A void run may have taken a path that the real one will not.
      if (!this.#hasLoggedDenial && view.mayReport()) {
        this.#hasLoggedDenial = true;
        refusalOf(access, command, args, view.database);
      }
      if (denied === 'command') return `${DENIED} ${commandDenial(access, command.permission)}`;
      return `${DENIED} ${command.topics === undefined ? KEY_DENIAL : CHANNEL_DENIAL}`;
    }
    if (this.#isReadOnly && (flags.includes('write') || command.order === 'publish')) return READ_ONLY;
    if (group === 'quoral') return NOT_ALLOWED;
    return keys !== undefined || command.runsInScripts ? undefined : NEEDS_KEYS;
  }
}

/** A key that is named many times makes a reply far larger than the values on the view. */
function beforeValues(bytes: number): void {
  if (bytes > SCRIPT_MEMORY_BYTES_MAX) throw new ScriptLimitError('memory');
  spendOnCopy(bytes);
}
