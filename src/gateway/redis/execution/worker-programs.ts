/** A list of commands and a script as programs for the worker, on the event loop's side. `connection/worker-session.ts` runs them. */
import { definite } from '../../../base/errors.ts';
import { RESP_VERSION, workerProgramOf } from '../../../service/programs/encoding.ts';
import type { WorkerProgram } from '../../../transactions/request.ts';
import { RequestArguments } from '../../../wire/resp/request-parser.ts';
import * as s from '../../../wire/schema.ts';
import type { Rest } from '../catalog/command.ts';
import { ReplyError } from '../errors.ts';
import { errorReply, type Reply } from '../replies.ts';
import type { BufferedReply } from './buffered-exchange.ts';
import type { CommandContext, Session } from './command-context.ts';
import type { CommandList } from './command-list.ts';
import { type Counted, RunStatistics } from './run-statistics.ts';

const SCRIPT_ARGUMENTS = {
  functionName: s.optional(s.string),
  keys: s.array(s.bytes),
  argv: s.array(s.bytes),
  isReadOnly: s.boolean,
};
const SCRIPT_CALL = s.map({ source: s.bytes, ...SCRIPT_ARGUMENTS });
const LISTED_CALL = s.map({ sourceIndex: s.count, ...SCRIPT_ARGUMENTS });

/** A reply that is the same object as the one before it crosses as null. */
const REPLIES = s.convert(
  s.opaque as s.Schema<readonly (BufferedReply | null)[]>,
  (sent): readonly BufferedReply[] => {
    let last: BufferedReply;
    return sent.map((reply) => {
      last = reply ?? last;
      return last;
    });
  },
  (replies) => replies.map((reply, i) => (reply === replies[i - 1] ? null : reply)),
);

export const LONG_LIST_PROGRAM = {
  name: 'list',
  input: s.map({
    /**
     * For each command: the index of its lent buffer, its database, the number of its words, and the start and length of each. A script has
     * only its name. Objects would take more memory than most commands.
     */
    layout: s.opaque as s.Schema<readonly number[]>,
    /** Of the scripts, each once. */
    sources: s.array(s.bytes),
    /** The commands that are scripts or are refused, by position. */
    special: s.array(
      s.map({ index: s.count, script: s.optional(LISTED_CALL), refusal: s.optional(s.string) }),
    ),
    isPipelined: s.boolean,
    protocol: RESP_VERSION,
  }),
  result: s.map({
    value: REPLIES,
    statistics: RunStatistics.ownSchema,
  }),
};

export type LongList = s.Infer<typeof LONG_LIST_PROGRAM.input>;

export const LONG_SCRIPT_PROGRAM = {
  name: 'script',
  input: s.map({ script: SCRIPT_CALL, protocol: RESP_VERSION, replyBytesMax: s.optional(s.count) }),
  result: s.map({
    /** The encoded reply, an error reply, or the error with which the script was stopped. */
    value: s.map({
      bytes: s.optional(s.bytes),
      errorText: s.optional(s.string),
      stopped: s.optional(s.string),
    }),
    statistics: RunStatistics.ownSchema,
  }),
};

/** @param database that of the session when the transaction began. @throws KvError */
export function longList(
  { store, protocol }: Session,
  database: number,
  { commands, isPipelined }: CommandList,
): WorkerProgram<Counted<readonly BufferedReply[]>> {
  // Their pipeline then runs each alone, with its own limit, and SCRIPT KILL ends only one.
  if (isPipelined && commands.length > 1) throw definite('TOO_LARGE', 'a long request shares no batch');
  const buffers = new Map<Uint8Array, number>();
  const sources = new Map<Uint8Array, number>();
  const layout: number[] = [];
  const special: LongList['special'][number][] = [];
  for (const [index, listed] of commands.entries()) {
    const { script } = listed.command.begin as Rest<CommandContext>;
    const args = script === undefined ? listed.args : RequestArguments.of([listed.args.view(0)]);
    layout.push(indexIn(buffers, args.bytes), listed.database, args.count);
    for (let i = 0; i < args.count; i++) layout.push(args.start(i), args.length(i));
    if (script !== undefined) {
      const { source, ...rest } = script;
      special.push({
        index,
        script: { sourceIndex: indexIn(sources, source), ...rest },
        refusal: listed.refusal,
      });
    } else if (listed.refusal !== undefined) special.push({ index, refusal: listed.refusal });
  }
  const input = { layout, sources: [...sources.keys()], special, isPipelined, protocol };
  const program = workerProgramOf(store, database, LONG_LIST_PROGRAM, input);
  return {
    ...program,
    lent: [...buffers.keys()],
    isScript: special.some(({ script }) => script !== undefined),
    functionName: special.find(({ script }) => script?.functionName !== undefined)?.script?.functionName,
  };
}

/** Adds the bytes if they are new. */
function indexIn(indexes: Map<Uint8Array, number>, bytes: Uint8Array): number {
  if (!indexes.has(bytes)) indexes.set(bytes, indexes.size);
  return indexes.get(bytes)!;
}

/** The commands that {@link longList} has packed, one at a time. Their arguments are views of the buffers. */
export function* unpacked({ layout, special }: LongList, buffers: readonly Uint8Array[]) {
  for (let [at, index, next] = [0, 0, 0]; at < layout.length; index++) {
    const args = new RequestArguments();
    args.setBuffer(buffers[layout[at++]!]!, 0);
    const database = layout[at++]!;
    for (let count = layout[at++]!; count > 0; count--) args.add(layout[at++]!, layout[at++]!);
    const own = special[next]?.index === index ? special[next++] : undefined;
    yield { args, database, script: own?.script, refusal: own?.refusal };
  }
}

/** @throws KvError */
export function longScript(
  { store }: Session,
  database: number,
  input: s.Infer<typeof LONG_SCRIPT_PROGRAM.input>,
): WorkerProgram<Counted<Reply>> {
  const program = workerProgramOf(store, database, LONG_SCRIPT_PROGRAM, input);
  return {
    ...program,
    isScript: true,
    functionName: input.script.functionName,
    resultOf(result) {
      const { value, statistics } = program.resultOf(result);
      const { bytes, errorText, stopped } = value;
      if (stopped !== undefined) throw new ReplyError(stopped);
      return { value: bytes ? (reply) => reply.ownedRaw(bytes) : errorReply(errorText!), statistics };
    },
  };
}
