/**
 * `redis COMMAND [ARG...]`: sends one command to a node over the Redis protocol and prints the reply. Apart from following
 * a subscription, a wait or a flush, kvcli does not interpret the command; the node rejects unknown ones. Each command uses a new connection, so
 * connection state does not carry over.
 */

import { REQUEST_TIMEOUT_MS_DEFAULT, REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.js';
import { waitArgumentOf } from '../../src/collections/wait-argument.js';
import type { Reply } from '../../src/wire/resp/reply-reader.js';
import { adviceOnAccess } from '../output/access-advice.js';
import { type ErrorView, writeError } from '../output/error-view.js';
import { writeJson, writeLine } from '../output/output.js';
import { type CommandHint, hintOf, namesText, redisCommands } from '../redis/command-docs.js';
import { errorOfReply, INDEFINITE } from '../redis/error-reply.js';
import { isFlush, requestLong } from '../redis/long-request.js';
import { openSessionRedis } from '../redis/open.js';
import { replyBytes, replyJson, replyText } from '../redis/reply-text.js';
import { followSubscription, isSubscription } from '../redis/subscription.js';
import { ABSENT, DONE, type ExitCode, FAILED, type Session, type Settings } from '../session.js';
import { losslessBytes, showBytes } from '../text/byte-encoding.js';
import { UsageError } from '../usage-error.js';

type ErrorReply = Extract<Reply, { bytes: Uint8Array }>;

const SEE_HELP = 'see "kvcli redis --help"';

/**
 * Commands that reply with multi-line text, which a terminal shows unquoted, as redis-cli does. RESP3 marks such
 * replies itself.
 */
const MULTILINE_COMMANDS = new Set([
  'INFO',
  'LOLWUT',
  'CLIENT LIST',
  'CLIENT INFO',
  'CLUSTER INFO',
  'CLUSTER NODES',
  'LATENCY DOCTOR',
  'LATENCY GRAPH',
  'MEMORY DOCTOR',
  'MEMORY MALLOC-STATS',
]);
const WRONG_ARGUMENTS = /^ERR wrong number of arguments/;

/**
 * Sends `words` as one command, over RESP3 if `resp3` is set.
 * @throws KvError if no reply arrives; indeterminate once the command has been sent.
 */
export async function redis(
  session: Session,
  args: readonly string[],
  options: { resp3: boolean },
): Promise<ExitCode> {
  checkSettings(session.settings);
  if (args.length === 0) throw new UsageError('missing Redis command', { advice: SEE_HELP });
  const reply = await (isSubscription(args)
    ? followSubscription(session, args, { ...options, show: (push) => show(session, push, false) })
    : sendCommand(session, args, options));
  if (reply === undefined) return DONE;
  if (reply.type === 'error') return printError(session, args, reply);
  await show(session, reply, hasMultilineReply(args));
  return reply.type === 'nil' ? ABSENT : DONE;
}

/** `redis --help [COMMAND]`: prints the usage and all command names, or the syntax of one command. */
export async function redisHelp(
  { output }: Session,
  args: readonly string[],
  usage: () => void,
): Promise<ExitCode> {
  const commands = await redisCommands();
  if (args.length === 0) {
    usage();
    await writeLine(output, `\nRedis commands:\n${namesText(commands)}`);
    return DONE;
  }
  const hint = hintOf(args, commands);
  if (hint === undefined) {
    const message = `no help for Redis command ${args.join(' ')}; a newer node may still support it`;
    throw new UsageError(message, { advice: SEE_HELP });
  }
  await writeLine(output, hintText(hint));
  return DONE;
}

function checkSettings({ values, keys }: Settings): void {
  if (values === 'text' && keys === 'text') return;
  throw new UsageError('the redis command does not support --hex, --base64 or --hex-keys', {
    advice: 'kvcli cannot tell which arguments are keys and which are values',
  });
}

async function sendCommand(
  session: Session,
  args: readonly string[],
  { resp3 }: { resp3: boolean },
): Promise<Reply> {
  const { r, w, timeoutMs = REQUEST_TIMEOUT_MS_DEFAULT } = session.settings;
  // Push messages are printed in order, before the reply.
  let shown = Promise.resolve();
  const onPush = (push: Reply) => {
    shown = shown.then(() => show(session, push, false));
  };
  const opened = await openSessionRedis(session, { greeting: resp3 ? ['HELLO', '3'] : undefined, onPush });
  const { connection } = opened;
  try {
    if (resp3 && opened.reply.type === 'error') return opened.reply;
    if (session.db) {
      const selected = await connection.request(['SELECT', String(session.db)], timeoutMs);
      if (selected.type === 'error') return selected;
    }
    if (r !== undefined || w !== undefined) {
      const set = await connection.request(['QUORAL', 'LEVEL', String(r ?? 0), String(w ?? 0)], timeoutMs);
      if (set.type === 'error') return set;
    }
    const reply = await (mayTakeLong(args, session.settings)
      ? requestLong(session, connection, args)
      : connection.request(args, timeoutMs + waitMsOf(args)));
    if (connection.hasExtra)
      session.output.note('kvcli: the node sent additional replies, which are not shown');
    return reply;
  } finally {
    connection.close();
    await shown;
  }
}

/** Any command on data may be long, or wait for a transaction. CLIENT REPLY and SHUTDOWN may get no reply at all. */
function mayTakeLong(args: readonly string[], { timeoutMs }: Settings): boolean {
  if (isFlush(args)) return true;
  return timeoutMs === undefined && waitMsOf(args) === 0 && !/^(client|shutdown)$/i.test(args[0]!);
}

function waitMsOf([name = '', ...args]: readonly string[]): number {
  const wait = waitArgumentOf(name.toLowerCase(), args.map(losslessBytes));
  // The node may reply late, while it settles a pop whose outcome is unknown.
  return wait === undefined ? 0 : (wait.waitMs ?? Infinity) + REQUEST_TIMEOUT_MS_MAX;
}

function show({ output, settings }: Session, reply: Reply, isPlain: boolean): Promise<void> {
  if (settings.json) return writeJson(output, replyJson(reply));
  if (output.isTerminal) return writeLine(output, replyText(reply, { isPlain }));
  return output.write(replyBytes(reply));
}

function hasMultilineReply(args: readonly string[]): boolean {
  const [first = '', second = ''] = args.map((word) => word.toUpperCase());
  return MULTILINE_COMMANDS.has(first) || MULTILINE_COMMANDS.has(`${first} ${second}`);
}

/** Prints an error reply to standard error, with the command's syntax if the argument count was wrong. */
async function printError(session: Session, args: readonly string[], reply: ErrorReply): Promise<ExitCode> {
  const { output, settings } = session;
  const text = showBytes(reply.bytes, 'text');
  const hint = WRONG_ARGUMENTS.test(text) ? hintOf(args, await redisCommands()) : undefined;
  const advice = text.startsWith('NOAUTH') ? adviceOnAccess(errorOfReply(reply.bytes)) : undefined;
  if (settings.json) {
    const view = errorView(text, hint);
    writeError(
      output,
      { ...view, advice: advice ?? view.advice },
      { program: 'kvcli', effect: 'unknown', json: true },
    );
    return FAILED;
  }
  output.note(`${output.errorColour.red('(error)')} ${text}`);
  if (hint !== undefined) output.note(hintText(hint));
  if (advice !== undefined) output.note(`kvcli: ${advice}`);
  return FAILED;
}

/** By Redis convention, the first word is the error code. */
function errorView(text: string, hint: CommandHint | undefined): ErrorView {
  const [, code = 'ERR', message = text] = /^([A-Z_]+) (.*)$/s.exec(text) ?? [];
  const advice = hint === undefined ? undefined : `${hint.syntax}: ${hint.summary}`;
  return { code, message, definite: !INDEFINITE.test(text), advice };
}

function hintText({ syntax, summary }: CommandHint): string {
  return `${syntax}\n    ${summary}`;
}
