/** A list of commands and a script as programs for the worker, on the event loop's side. `connection/worker-session.ts` runs them. */
import { definite } from '../../../base/errors.js';
import { DATABASE, RESP_VERSION, workerProgramOf } from '../../../service/programs/encoding.js';
import type { WorkerProgram } from '../../../transactions/request.js';
import type { RequestArguments } from '../../../wire/resp/request-parser.js';
import * as s from '../../../wire/schema.js';
import type { Rest } from '../catalog/command.js';
import { ReplyError } from '../errors.js';
import { errorReply, type Reply } from '../replies.js';
import type { BufferedReply } from './buffered-exchange.js';
import type { CommandContext, Session } from './command-context.js';
import type { CommandList } from './command-list.js';
import { type Counted, RunStatistics } from './run-statistics.js';

const SCRIPT_CALL = s.map({
  source: s.bytes,
  keys: s.array(s.bytes),
  argv: s.array(s.bytes),
  isReadOnly: s.boolean,
});

export const LONG_LIST_PROGRAM = {
  name: 'list',
  input: s.map({
    commands: s.array(
      s.map({
        /** Of a script, only the name. */
        words: s.array(s.bytes),
        script: s.optional(SCRIPT_CALL),
        database: DATABASE,
        refusal: s.optional(s.string),
      }),
    ),
    isPipelined: s.boolean,
    protocol: RESP_VERSION,
  }),
  result: s.map({
    value: s.array(s.map({ bytes: s.bytes, hasFailed: s.boolean })),
    statistics: RunStatistics.ownSchema,
  }),
};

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
  { commands: listed, isPipelined }: CommandList,
): WorkerProgram<Counted<readonly BufferedReply[]>> {
  // Their pipeline then runs each alone, with its own limit, and SCRIPT KILL ends only one.
  if (isPipelined && listed.length > 1) throw definite('TOO_LARGE', 'a long request shares no batch');
  const commands = listed.map(({ command, args, database, refusal }) => {
    const { script } = command.begin as Rest<CommandContext>;
    return { words: script === undefined ? wordsOf(args) : [args.view(0)], script, database, refusal };
  });
  const program = workerProgramOf(store, database, LONG_LIST_PROGRAM, { commands, isPipelined, protocol });
  return { ...program, isScript: commands.some(({ script }) => script !== undefined) };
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
    resultOf(result) {
      const { value, statistics } = program.resultOf(result);
      const { bytes, errorText, stopped } = value;
      if (stopped !== undefined) throw new ReplyError(stopped);
      return { value: bytes ? (reply) => reply.ownedRaw(bytes) : errorReply(errorText!), statistics };
    },
  };
}

export function wordsOf(args: RequestArguments): Uint8Array[] {
  return Array.from({ length: args.count }, (_, i) => args.view(i));
}
