/**
 * Formats errors as one line: the code, the message, whether the operation may have taken effect, and the next step.
 * With --json, the same fields form one JSON value.
 */

import { type ErrorCode, KvError, messageOf } from '../../src/base/errors.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../src/base/limits.ts';
import { reasonIn } from '../../src/base/network-errors.ts';
import { formatCount } from '../../src/base/quantity.ts';
import { systemCode } from '../system-error.ts';
import { UsageError } from '../usage-error.ts';
import { adviceOnAccess } from './access-advice.ts';
import type { Output } from './output.ts';

/**
 * The kind of operation that failed, which determines the outcome suffix and the advice.
 * - `reads`: changes nothing, so no outcome is shown.
 * - `writes`: an idempotent write.
 * - `once`: a write that is not safe to repeat.
 * - `changes`: a cluster change.
 * - `users`: a change to a user.
 * - `unknown`: a request that only the node interprets, such as a Redis command.
 */
export type Effect = 'reads' | 'writes' | 'once' | 'unknown' | 'changes' | 'users';

export interface ErrorView {
  /** A cluster error code, `USAGE`, or `INTERNAL` for an unexpected exception. */
  readonly code: string;
  readonly message: string;
  /** False if the operation may have taken effect, or still may. */
  readonly definite: boolean;
  readonly advice: string | undefined;
}

const SEE_STATUS = 'run "kvcli status" to find the nodes that are down';
const READ_IT_BACK = 'it may still be stored later; retrying with the same value is safe';
const READ_BEFORE_RETRY = 'read the key before retrying, or the operation may be applied twice';
const NO_REPLY =
  'some commands, such as SHUTDOWN and CLIENT REPLY OFF, have no reply; otherwise check the outcome before retrying';
const OTHER_NODE = 'use another node with -h';

const ADVICE: Partial<Record<ErrorCode, string>> = {
  TOO_LARGE: `the limits are ${formatCount(KEY_BYTES_MAX)} bytes per key and ${formatCount(VALUE_BYTES_MAX)} bytes per value; kvd --max-collection-size limits a collection`,
  WRONG_TYPE: 'read any type with "kvcli get", and change a collection with "kvcli redis"',
  UNKNOWN_TYPE: 'the node is older than this kvcli: use matching versions',
  QUORUM_UNAVAILABLE: `${SEE_STATUS}; start them, or lower -r or -w`,
  QUORUM_TIMEOUT: `${SEE_STATUS} or slow, or increase --timeout`,
  BUSY: 'retry shortly, or send fewer concurrent requests',
  LOADING: 'if the restore has stopped, run it again to resume, or end it with "kvcli restore --abandon"',
  CLOCK_NOT_READY: `retry in a few seconds, or ${OTHER_NODE}`,
  STORAGE_FAILED: `check that node's log and disk; meanwhile ${OTHER_NODE}`,
  NO_SPACE: 'reads and deletes still work, and writes resume when there is room; see "kvcli status"',
  SYNCING: 'that node is still catching up: run "kvcli status" to see progress',
  EPOCH_MISMATCH: 'retry: the nodes are switching to a new configuration',
  CONFIG_CHANGING: 'retry shortly: another cluster change is being committed',
  NOT_A_MEMBER: `wait until the node has joined, or ${OTHER_NODE}`,
  CONNECTION_LOST: `retry, or ${OTHER_NODE}`,
  CONNECT_FAILED: 'start a cluster with "kvd dev" ("npm start" in a clone), or specify a node with -h',
  TIMEOUT: `increase --timeout, or ${OTHER_NODE}`,
  PROTOCOL: 'check that the address given with -h is a Quoral node',
  INTERNAL: 'this is a bug in Quoral; please report it',
};

/** Describes any thrown value. `hosts` are the addresses that were tried. */
export function viewError(error: unknown, effect: Effect, hosts: readonly string[] = []): ErrorView {
  if (error instanceof UsageError) {
    return { code: 'USAGE', message: error.message, definite: true, advice: error.advice };
  }
  if (!(error instanceof KvError)) {
    return {
      code: 'INTERNAL',
      message: messageOf(error),
      definite: effect === 'reads',
      advice: ADVICE.INTERNAL,
    };
  }
  const accessAdvice = error.definite ? adviceOnAccess(error) : undefined;
  // A TLS or login failure needs its own message, not the name of a system error.
  const isUnreachable = error.code === 'CONNECT_FAILED' && accessAdvice === undefined;
  const message = isUnreachable ? connectMessage(error, hosts) : error.message;
  return {
    code: error.code,
    message,
    definite: error.definite,
    advice: accessAdvice ?? adviceFor(error, effect),
  };
}

function adviceFor({ code, definite }: KvError, effect: Effect): string | undefined {
  if (effect === 'changes' && !definite)
    return 'run "kvcli cluster moves" to check whether the change was accepted';
  // The node's message already has the next step, and the usual advice about -r and -w does not apply.
  if (effect === 'changes' && code === 'QUORUM_UNAVAILABLE') return undefined;
  if (effect === 'users' && !definite)
    return 'check with "kvcli user list"; if a password may have been set, set another with "kvcli user passwd"';
  if (effect === 'users' && code === 'QUORUM_UNAVAILABLE') return SEE_STATUS;
  if (definite || effect === 'reads') return ADVICE[code];
  if (effect === 'writes') return readItBack(code);
  if (effect === 'once') return READ_BEFORE_RETRY;
  if (code === 'TIMEOUT') return `${NO_REPLY}; to wait longer, increase --timeout`;
  return code === 'CONNECTION_LOST' ? NO_REPLY : ADVICE[code];
}

/** One line, without the advice. */
export function errorLine(view: ErrorView, effect: Effect): string {
  if (view.code === 'USAGE') return view.message;
  const outcome = view.definite ? ' (did not happen)' : ' (may have happened)';
  return `${view.code}: ${view.message}${effect === 'reads' ? '' : outcome}`;
}

/** Writes the error to standard error, as text or JSON. */
export function writeError(
  output: Output,
  view: ErrorView,
  options: { program: string; effect: Effect; json: boolean },
): void {
  if (options.json) {
    output.note(JSON.stringify({ error: view }));
    return;
  }
  const { bold, red } = output.errorColour;
  const advice = view.advice === undefined ? '' : `; ${view.advice}`;
  output.note(`${bold(red(`${options.program}:`))} ${errorLine(view, options.effect)}${advice}`);
}

function readItBack(code: ErrorCode): string {
  const advice = ADVICE[code];
  return advice === undefined ? READ_IT_BACK : `${READ_IT_BACK}; ${advice}`;
}

function connectMessage(error: KvError, hosts: readonly string[]): string {
  if (hosts.length === 0) return error.message;
  return `cannot connect to ${hosts.join(', ')}: ${reasonIn(systemCode(error) ?? error.message)}`;
}
