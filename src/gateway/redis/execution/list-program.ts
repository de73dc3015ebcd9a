/** A list of commands as a program, for its sender. `connection/hosted-session.ts` runs it on another node. */

import { STRICT_PIPELINES_LEVEL } from '../../../membership/config/feature-level.ts';
import { DATABASE, malformedResult, programOf, RESP_VERSION } from '../../../service/programs/encoding.ts';
import { PROGRAM_BYTES_MAX } from '../../../transactions/program.ts';
import type { Program } from '../../../transactions/request.ts';
import { REDIS_PROGRAM_NAME } from '../../../wire/previous-release.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import * as s from '../../../wire/schema.ts';
import { isOnKeys, type Rest, type ScriptCall } from '../catalog/command.ts';
import type { Reply } from '../replies.ts';
import { type BufferedReply, replyOfBuffered } from './buffered-exchange.ts';
import type { CommandContext, RunnableCommand, Session } from './command-context.ts';
import type { CommandList } from './command-list.ts';
import { type Counted, RunStatistics } from './run-statistics.ts';
import { longList, longScript } from './worker-programs.ts';

/**
 * A release that adds a command, an option or a Lua function gives it a new name. An older receiver then returns the program to its
 * sender, instead of failing in the middle of a script or MULTI and committing the other writes.
 */
export const LIST_PROGRAM = {
  name: REDIS_PROGRAM_NAME,
  input: s.map({
    commands: s.array(
      s.map({
        words: s.where(s.array(s.bytes), ({ length }) => length > 0),
        database: DATABASE,
        refusal: s.optional(s.string),
        library: s.optional(s.string),
        inExec: s.optional(s.oneOf('inner', 'last')),
      }),
    ),
    isPipelined: s.boolean,
    protocol: RESP_VERSION,
    collectionBytesMax: s.count,
  }),
  result: s.map({
    value: s.array(s.map({ bytes: s.bytes, hasFailed: s.boolean })),
    statistics: RunStatistics.schema,
  }),
};

/** Whether the command needs nothing of its connection but the user, the database and the protocol version. */
export function isForwardable(command: RunnableCommand): boolean {
  return isOnKeys(command) || command.order === 'publish';
}

/** @param database that of the transaction's context. */
export function listProgram(
  session: Session,
  list: CommandList,
  database: number,
): Program<Counted<readonly BufferedReply[]>> {
  const { encode, decodeResult } = programOf(
    session.store,
    LIST_PROGRAM,
    () => inputOf(session, list),
    database,
  );
  return {
    encode,
    forWorker: () => longList(session, database, list),
    decodeResult(bytes) {
      const result = decodeResult(bytes);
      const [count, countMax] = [result.value.length, list.commands.length];
      if (count > countMax || count < (list.isPipelined ? 1 : countMax)) throw malformedResult();
      if (list.commands[count - 1]?.inExec === 'inner') throw malformedResult();
      return result;
    },
  };
}

type Origin = Pick<CommandContext, 'session' | 'command' | 'database'>;

/** For a command that is a transaction of its own. @param args not used after the call. */
export function commandProgram(
  { session, command, database }: Origin,
  args: RequestArguments,
  script?: ScriptCall,
): Program<Counted<Reply>> {
  const commands = [{ command, args: args.clone(), database, script }];
  const { encode, decodeResult, forWorker } = listProgram(session, { commands, isPipelined: true }, database);
  return {
    encode,
    decodeResult: (bytes) => onlyReplyOf(decodeResult(bytes)),
    forWorker() {
      const program = forWorker();
      return { ...program, resultOf: (result) => onlyReplyOf(program.resultOf(result)) };
    },
  };
}

/** {@link commandProgram} for a script. @param args undefined if it cannot be forwarded. */
export function scriptProgram(
  origin: Origin,
  args: RequestArguments | undefined,
  script: ScriptCall,
  replyBytesMax?: number,
): Program<Counted<Reply>> {
  const { session, database } = origin;
  const { protocol } = session;
  const mayForward = args !== undefined && !script.isReadOnly && bytesOf(args) <= PROGRAM_BYTES_MAX;
  const forwarded = mayForward ? commandProgram(origin, args, script) : undefined;
  return {
    encode: () => forwarded?.encode(),
    decodeResult: (bytes) => forwarded!.decodeResult(bytes),
    forWorker: () => longScript(session, database, { script, protocol, replyBytesMax }),
  };
}

function onlyReplyOf({ value, statistics }: Counted<readonly BufferedReply[]>): Counted<Reply> {
  return { value: replyOfBuffered(value[0]!), statistics };
}

function inputOf(
  { host, protocol }: Session,
  { commands, isPipelined }: CommandList,
): s.Infer<typeof LIST_PROGRAM.input> | undefined {
  if (commands.reduce((sum, { args }) => sum + bytesOf(args), 0) > PROGRAM_BYTES_MAX) return undefined;
  if (!commands.every(({ command }) => isForwardable(command))) return undefined;
  // An older receiver would ignore the field, and could end its run within an EXEC.
  const hasExec = commands.some(({ inExec }) => inExec !== undefined);
  if (hasExec && host.service.featureLevel < STRICT_PIPELINES_LEVEL) return undefined;
  return {
    commands: commands.map(({ command, args, database, refusal, script, inExec }) => ({
      words: wordsOf(args),
      database,
      refusal,
      inExec,
      library: libraryOf(script ?? (command.begin as Rest<CommandContext>).script),
    })),
    isPipelined,
    protocol,
    collectionBytesMax: host.service.collections.bytesMax,
  };
}

/** The SHA-1 of a function's library. The receiver looks the function up by its name, and must find the sender's version. */
export function libraryOf(script: ScriptCall | undefined): string | undefined {
  return script?.functionName === undefined ? undefined : script.sha;
}

function wordsOf(args: RequestArguments): Uint8Array[] {
  return Array.from({ length: args.count }, (_, i) => args.view(i));
}

/** A lower bound of the encoded size. */
function bytesOf(args: RequestArguments): number {
  return args.count + args.size;
}
