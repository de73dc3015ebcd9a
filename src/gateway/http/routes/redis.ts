/**
 * Redis commands over HTTP, compatible with Upstash's REST API (https://upstash.com/docs/redis/features/restapi). Its
 * client libraries suit environments that cannot keep a TCP connection open.
 */

import { latin1 } from '../../../base/bytes.ts';
import { definite, indefinite } from '../../../base/errors.ts';
import { VALUE_BYTES_MAX } from '../../../base/limits.ts';
import type { HttpResponse } from '../../../ports/http.ts';
import { changesSubscriptions } from '../../redis/catalog/command.ts';
import { discardedBecause, NEVER_QUEUED } from '../../redis/clients/transaction.ts';
import { COMMANDS } from '../../redis/commands/all.ts';
import { MAY_HAVE_HAPPENED } from '../../redis/errors.ts';
import type { HttpContext } from '../context.ts';
import { unescapeBytes } from '../escapes.ts';
import { chunksOf, heldResponse, streamedResponse } from '../json-stream.ts';
import { JSON_TYPE } from '../negotiation.ts';
import { DB, flag, TOKEN } from '../parameter.ts';
import { HttpError, problemOf } from '../problem.ts';
import { parseCommand, parseCommands } from '../redis-json.ts';
import { INCOMPLETE } from '../redis-result.ts';
import { type CommandArgs, type RedisRun, runRedis } from '../redis-run.ts';
import { jsonResponse, NO_BODY } from '../responses.ts';
import type { Route } from '../route.ts';
import { listOf, type Schema } from '../schema.ts';
import { requireVerbatimBody } from '../unsupported-headers.ts';

const COMMAND: Schema = { type: 'array', minItems: 1 };
const RESULT: Schema = {
  type: 'object',
  minProperties: 1,
  properties: { result: {}, error: { type: 'string' } },
  additionalProperties: false,
};
const RESPONSES = { 200: '`{"result":…}`.', 400: '`{"error":"ERR …"}`.' };

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const [MULTI, EXEC] = [encoder.encode('MULTI'), encoder.encode('EXEC')] as const;

/** The next reply has yet to come. */
const AWAITED = Symbol('awaited');
type Pieces = Generator<string | typeof INCOMPLETE | typeof AWAITED, void>;

const COMMON = { parameters: [DB, TOKEN], hasOwnErrors: true } as const;
const BASE64 = flag('base64', "each command's name and arguments are in base64, so they can have any bytes");
const WITH_JSON_BODY = { ...COMMON, parameters: [DB, BASE64, TOKEN] } as const;

/** Clients append to the configured URL, which may end in a slash. */
const BODY_ROUTES: readonly Route[] = [
  {
    ...WITH_JSON_BODY,
    method: 'POST',
    path: '/redis',
    aliases: ['/redis/'],
    summary: 'Runs a Redis command such as `["SET","a","b","EX",60]` (Upstash REST API).',
    responses: RESPONSES,
    result: RESULT,
    consumes: { type: JSON_TYPE, schema: COMMAND },
    run: (context) =>
      runCommands(context, async () => [parseCommand(await bodyOf(context), context.param(BASE64))]),
  },
  {
    ...WITH_JSON_BODY,
    method: 'POST',
    path: '/redis/pipeline',
    aliases: ['/redis//pipeline', '/redis/pipeline/'],
    summary: 'Runs an array of Redis commands as a pipeline.',
    responses: { 200: 'A list of `{"result":…}` and `{"error":"ERR …"}`.' },
    result: { anyOf: [listOf(RESULT), RESULT] },
    consumes: { type: JSON_TYPE, schema: { ...listOf(COMMAND), minItems: 1 } },
    run: (context) =>
      runCommands(context, async () => parseCommands(await bodyOf(context), context.param(BASE64)), true),
  },
  {
    ...WITH_JSON_BODY,
    method: 'POST',
    path: '/redis/multi-exec',
    aliases: ['/redis//multi-exec', '/redis/multi-exec/'],
    summary: 'Runs an array of Redis commands as one transaction.',
    responses: {
      200: 'A list of `{"result":…}` and `{"error":"ERR …"}`.',
      400: '`{"error":"…"}`: no command took effect, unless the text ends in `it may have happened`.',
    },
    result: { anyOf: [listOf(RESULT), RESULT] },
    consumes: { type: JSON_TYPE, schema: { ...listOf(COMMAND), minItems: 1 } },
    run: transaction,
  },
];

const PATH_ROUTE: Route = {
  ...COMMON,
  method: 'POST',
  path: '/redis/{command}',
  summary:
    'Runs the Redis command in the path, such as `/redis/set/a/b`. A request body becomes the last argument.',
  responses: { ...RESPONSES, 415: 'Content-Encoding is not supported.' },
  result: RESULT,
  run: (context) => runCommands(context, async () => [await pathArgs(context)]),
};

export const REDIS_ROUTES: readonly Route[] = [
  ...[...BODY_ROUTES, PATH_ROUTE].flatMap((route): Route[] => [
    route,
    { ...route, method: 'PUT', summary: 'Same as `POST`.' },
  ]),
  { ...PATH_ROUTE, method: 'GET', summary: 'Same as `POST`.', isWrite: true },
  {
    ...PATH_ROUTE,
    method: 'HEAD',
    summary: 'Runs the Redis command in the path, unless it is a write or an administrative command.',
    responses: { ...PATH_ROUTE.responses, 405: 'The command could change data or the node.' },
    run: (context) => runCommands(context, async () => [requireReadOnly(await pathArgs(context))]),
  },
];

function runCommands(
  context: HttpContext,
  read: () => Promise<Iterable<CommandArgs>>,
  isPipeline = false,
): Promise<HttpResponse> {
  return withOwnErrors(async () => {
    const run = await runRedis(context, checked(await read()));
    if (isPipeline) return heldResponse(context, resultList(context, run, run.count));
    if (!(await run.awaitReply())) return failure(run.unansweredError);
    const status = run.results.nextType === '-' ? 400 : 200;
    return { ...(await streamedResponse(jsonOf(context, run, resultLine(run)))), status };
  });
}

function* checked(commands: Iterable<CommandArgs>): Generator<CommandArgs> {
  for (const command of commands) {
    rejectClientReply(command);
    rejectSubscription(command);
    yield command;
  }
}

function transaction(context: HttpContext): Promise<HttpResponse> {
  return withOwnErrors(async () => {
    const run = await runRedis(context, inMulti(parseCommands(await bodyOf(context), context.param(BASE64))));
    const { results } = run;
    // MULTI, each queued command and a failed EXEC have replies of one line.
    for (let i = 1; await run.awaitReply(); i++) {
      const [type, line] = [results.nextType, results.takeLine()];
      if (type === '*') return streamedResponse(resultList(context, run, Number(latin1(line))));
      // EXEC does not say why a command could not be queued, so report that command's own error.
      if (type === '-')
        return failure(i < run.count ? discardedBecause(decoder.decode(line)) : decoder.decode(line));
    }
    return failure(run.unansweredError);
  });
}

function* inMulti(commands: Iterable<CommandArgs>): Generator<CommandArgs> {
  yield [MULTI];
  for (const command of commands) {
    rejectUnqueueable(command);
    yield command;
  }
  yield [EXEC];
}

function* resultLine({ results }: RedisRun): Pieces {
  yield* results.takeResult();
  yield '\n';
}

/** The next `count` replies, at least one, as a JSON array. */
function resultList(context: HttpContext, run: RedisRun, count: number): AsyncGenerator<Uint8Array> {
  function* pieces(): Pieces {
    for (let taken = 0; taken < count; taken++) {
      if (!run.hasReply) yield AWAITED;
      yield taken === 0 ? '[' : ',';
      if (run.hasReply) yield* run.results.takeResult();
      else yield JSON.stringify({ error: run.unansweredError });
    }
    yield ']\n';
  }
  return jsonOf(context, run, pieces());
}

/** Waits for the session wherever the pieces say so. @throws KvError if a streamed reply breaks off. Writes may have preceded it. */
async function* jsonOf({ work }: HttpContext, run: RedisRun, pieces: Pieces): AsyncGenerator<Uint8Array> {
  let next: ReturnType<Pieces['next']> | undefined;
  function* available(): Generator<string> {
    for (next = pieces.next(); typeof next.value === 'string'; next = pieces.next()) yield next.value;
  }
  for (;;) {
    yield* chunksOf(work, available());
    if (next!.done === true) return;
    if (!(await run.awaitReply()) && next!.value === INCOMPLETE)
      throw indefinite('QUORUM_UNAVAILABLE', 'the rest of a long reply could not be read');
  }
}

function failure(error: string): HttpResponse {
  return { ...jsonResponse({ error }), status: 400 };
}

/** Reports every error in the format that Upstash clients expect. */
async function withOwnErrors(run: () => Promise<HttpResponse>): Promise<HttpResponse> {
  try {
    return await run();
  } catch (error) {
    const { status, code, detail, definite: isDefinite } = problemOf(error);
    const { headers, body } = jsonResponse({
      error: `${code} ${detail}${isDefinite ? '' : MAY_HAVE_HAPPENED}`,
    });
    return { status, headers: error instanceof HttpError ? { ...headers, ...error.headers } : headers, body };
  }
}

function bodyOf({ memory }: HttpContext): Promise<Uint8Array> {
  return memory.readBody(VALUE_BYTES_MAX);
}

async function pathArgs(context: HttpContext): Promise<CommandArgs> {
  const args = context.captures[0]!.split('/').map((arg) => unescapeBytes(arg, false));
  const body = await bodyOf(context);
  if (body.length === 0) return args;
  requireVerbatimBody(context.request);
  return [...args, body];
}

/** Any other command affects at most its own connection, which ends with the request. */
function requireReadOnly(args: CommandArgs): CommandArgs {
  const [name = NO_BODY, subcommand = NO_BODY] = args;
  const command = COMMANDS.find(name, 0, name.length);
  const {
    flags = [],
    group,
    order,
  } = command?.table?.find(subcommand, 0, subcommand.length) ?? command ?? {};
  const mayWrite =
    flags.includes('write') || order === 'publish' || (group === 'scripting' && !flags.includes('readonly'));
  if (!mayWrite && !flags.includes('admin')) return args;
  const message = 'HEAD cannot run a command that changes data or the node; use POST';
  throw new HttpError(405, 'UNKNOWN_METHOD', message, { Allow: 'GET, POST, PUT' });
}

/** CLIENT REPLY can suppress replies, and the HTTP request would then wait forever. */
function rejectClientReply([name, subcommand]: CommandArgs): void {
  if (/^client reply$/i.test(`${decoder.decode(name)} ${decoder.decode(subcommand)}`))
    throw definite('BAD_REQUEST', 'CLIENT REPLY is not supported over HTTP');
}

/** The session ends with the request, so a subscriber would never receive a message. */
function rejectSubscription([name = NO_BODY]: CommandArgs): void {
  const command = COMMANDS.find(name, 0, name.length);
  if (command !== undefined && changesSubscriptions(command))
    throw definite(
      'BAD_REQUEST',
      `${command.name.toUpperCase()} is not supported over HTTP; subscribe with a Redis client or the library`,
    );
}

/** A command that MULTI does not queue could end the transaction before the commands that follow it. */
function rejectUnqueueable([name]: CommandArgs): void {
  const command = decoder.decode(name).toLowerCase();
  if (NEVER_QUEUED.has(command))
    throw definite('BAD_REQUEST', `${command.toUpperCase()} is not allowed inside a transaction`);
}
