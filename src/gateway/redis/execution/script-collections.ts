/**
 * Runs a script's commands on one collection, which are most of the calls of queue libraries. The arguments and the reply never leave
 * the run, so the command needs neither an operation that could be forwarded nor, usually, an encoded reply.
 */
import { latin1 } from '../../../base/bytes.ts';
import { KvError } from '../../../base/errors.ts';
import { spendAfterwards, spendOnCopy } from '../../../base/work-meter.ts';
import { COLLECTION_COMMANDS } from '../../../ops/collections/all.ts';
import type { CollectionCommand } from '../../../ops/collections/command.ts';
import { spendOnArguments } from '../../../ops/collections/operations.ts';
import { encodeReply, OK, type Reply, spendOnStrings } from '../../../ops/collections/reply.ts';
import { isScan } from '../../../ops/collections/scanning.ts';
import { Workspace } from '../../../ops/collections/workspace.ts';
import type { FoundKey } from '../../../ops/key-view.ts';
import { isSparingCommand } from '../../../ops/sparing-writes.ts';
import type { ScriptValue } from '../../../scripting/script.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { RunnableCommand, Session } from './command-context.ts';
import { valueOfReply } from './script-values.ts';
import { spendOnCommand } from './view-runner.ts';

/** What the operation and a short reply cost elsewhere. A command counts alike on every path. */
const OPERATION_STEPS = 60;
const OK_VALUE: ScriptValue = { type: 'status', text: 'OK' };

/** By full name. The cursor of a scan needs the gateway's handles. */
const ON_ONE_KEY: ReadonlyMap<string, CollectionCommand> = new Map(
  [...COLLECTION_COMMANDS.values()]
    .filter((definition) => definition.keys === undefined && !isScan(definition))
    .map((definition) => [definition.name, definition]),
);

/**
 * The caller has checked the command's arity and the user's access. A command that succeeds is counted if this run commits.
 * @returns undefined if this is no such command. If it fails, it changes nothing and returns its error.
 */
export function runOnCollection(
  { host, runStatistics }: Session,
  view: TransactionView,
  { fullName, keys: positions }: RunnableCommand,
  args: RequestArguments,
  protocol: 2 | 3,
): ScriptValue | KvError | undefined {
  const definition = ON_ONE_KEY.get(fullName);
  if (definition === undefined) return undefined;
  const isRead = definition.access === 'read';
  spendOnCommand(args);
  try {
    const settings = host.service.collections.settingsFor(definition);
    const words = wordsOf(args, positions!.first, definition);
    const apply = (found: FoundKey) => {
      const keys = new Workspace(() => found, settings, view.nowMs, view.listsEvents);
      const result = scriptValueOf(definition.run(words, keys), protocol, view);
      if (!isRead) {
        const changes = keys.changes();
        return {
          next: changes[0]?.[1],
          result,
          events: keys.events(fullName, changes)?.map(([, event]) => event),
        };
      }
      runStatistics?.onLookUp(found.value === undefined);
      return { next: undefined, result, events: undefined };
    };
    const spares = view.waited !== undefined && isSparingCommand(fullName, (i) => words[i + 1]);
    const value = view.update(args.view(positions!.first), isRead, apply, spares);
    spendAfterwards(OPERATION_STEPS);
    runStatistics?.onCommand(fullName, false);
    return value;
  } catch (error) {
    if (error instanceof KvError) return error;
    throw error;
  }
}

function wordsOf(args: RequestArguments, keyAt: number, { quotesKey }: CollectionCommand): string[] {
  const words = [quotesKey ? args.text(keyAt) : ''];
  let bytes = 0;
  for (let i = keyAt + 1; i < args.count; i++) {
    bytes += args.length(i);
    words.push(latin1(args.bytes, args.start(i), args.length(i)));
  }
  spendOnArguments(words.length - 1, bytes);
  return words;
}

function scriptValueOf(reply: Reply, protocol: 2 | 3, view: TransactionView): ScriptValue {
  if (typeof reply === 'number' || typeof reply === 'bigint') return reply;
  if (reply === undefined) return null;
  if (reply === OK) return OK_VALUE;
  const size = typeof reply === 'object' ? spendOnStrings(reply, protocol) : undefined;
  if (size !== undefined) {
    chargeReply(view, size);
    return (reply as readonly (string | undefined)[]).map(nullIfAbsent);
  }
  const bytes = typeof reply === 'string' ? reply : encodeReply(reply, protocol);
  chargeReply(view, bytes.length);
  return typeof bytes === 'string' ? bytes : valueOfReply(bytes);
}

function nullIfAbsent(text: string | undefined): ScriptValue {
  return text ?? null;
}

function chargeReply(view: TransactionView, bytes: number): void {
  view.charge(bytes);
  spendOnCopy(bytes);
}
