/**
 * `redis COMMAND [ARG...]`: sends one command to a node over the Redis protocol and prints the reply. The node, not
 * kvcli, rejects an unknown command.
 */

import type { Reply } from '../../src/wire/resp/reply-reader.ts';
import { adviceOnAccess } from '../output/access-advice.ts';
import { type ErrorView, writeError } from '../output/error-view.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { type CommandHint, hintOf, namesText, redisCommands } from '../redis/command-docs.ts';
import { ConnectionState, nameOf } from '../redis/connection-state.ts';
import { errorOfReply, INDEFINITE } from '../redis/error-reply.ts';
import { KeptConnection } from '../redis/kept-connection.ts';
import { replyBytes, replyJson, replyText } from '../redis/reply-text.ts';
import { followSubscription, isSubscription } from '../redis/subscription.ts';
import { ABSENT, DONE, type ExitCode, FAILED, type Session, type Settings } from '../session.ts';
import { showBytes } from '../text/byte-encoding.ts';
import { UsageError } from '../usage-error.ts';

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
/** kvcli's own commands follow these. They have no keys or values, so any encoding suits them. */
const ENDPOINT_COMMANDS = new Set(['select', 'auth']);

/**
 * Sends `words` as one command, over RESP3 if `resp3` is set.
 * @throws KvError if no reply arrives; indeterminate once the command has been sent.
 */
export async function redis(
  session: Session,
  args: readonly string[],
  options: { resp3: boolean },
): Promise<ExitCode> {
  if (!ENDPOINT_COMMANDS.has(nameOf(args))) checkSettings(session.settings);
  if (args.length === 0) throw new UsageError('missing Redis command', { advice: SEE_HELP });
  const reply = await (isSubscription(args)
    ? followSubscription(session, args, { ...options, show: (push) => show(session, push, false) })
    : sendCommand(session, args, options));
  if (reply === undefined) return DONE;
  if (reply.type === 'error') return printError(session, args, reply);
  await show(session, reply, hasMultilineReply(args));
  if (nameOf(args) === 'exec' && reply.type === 'array' && reply.items.some(({ type }) => type === 'error'))
    return FAILED;
  return reply.type === 'nil' ? ABSENT : DONE;
}

/** Whether the command can get several replies, which a shared connection would give to later commands. */
export function needsOwnConnection(args: readonly string[]): boolean {
  return isSubscription(args) || /^[ps]?unsubscribe$/.test(nameOf(args));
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
  // Push messages are printed in order, before the reply.
  let shown = Promise.resolve();
  const onPush = (push: Reply) => {
    shown = shown.then(() => show(session, push, false));
  };
  const own = needsOwnConnection(args) ? new KeptConnection(new ConnectionState(session)) : undefined;
  try {
    return await (own ?? session.redis).send(session, args, { resp3, onPush });
  } finally {
    own?.close();
    await shown;
  }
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
