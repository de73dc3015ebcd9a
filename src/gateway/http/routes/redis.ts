/**
 * Redis commands over HTTP, compatible with Upstash's REST API (https://upstash.com/docs/redis/features/restapi). Its
 * client libraries suit environments that cannot keep a TCP connection open.
 */

import { definite } from '../../../base/errors.js';
import { VALUE_BYTES_MAX } from '../../../base/limits.js';
import type { HttpResponse } from '../../../ports/http.js';
import { changesSubscriptions } from '../../redis/command.js';
import { discardedBecause, NEVER_QUEUED } from '../../redis/transaction.js';
import type { HttpContext } from '../context.js';
import { unescapeBytes } from '../escapes.js';
import { JSON_TYPE } from '../negotiation.js';
import { DB, TOKEN } from '../parameter.js';
import { HttpError, problemOf } from '../problem.js';
import { parseCommand, parseCommands } from '../redis-json.js';
import { type Result, resultOf } from '../redis-result.js';
import { type CommandArgs, runRedis } from '../redis-run.js';
import { jsonResponse, NO_BODY } from '../responses.js';
import type { Route } from '../route.js';
import { listOf, type Schema } from '../schema.js';
import { requireVerbatimBody } from '../unsupported-headers.js';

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

const COMMON = { parameters: [DB, TOKEN], hasOwnErrors: true } as const;

/** Clients append to the configured URL, which may end in a slash. */
const BODY_ROUTES: readonly Route[] = [
  {
    ...COMMON,
    method: 'POST',
    path: '/redis',
    aliases: ['/redis/'],
    summary: 'Runs a Redis command such as `["SET","a","b","EX",60]` (Upstash REST API).',
    responses: RESPONSES,
    result: RESULT,
    consumes: { type: JSON_TYPE, schema: COMMAND },
    run: (context) => runCommands(context, async () => [parseCommand(await bodyOf(context))]),
  },
  {
    ...COMMON,
    method: 'POST',
    path: '/redis/pipeline',
    aliases: ['/redis//pipeline', '/redis/pipeline/'],
    summary: 'Runs an array of Redis commands as a pipeline.',
    responses: { 200: 'A list of `{"result":…}` and `{"error":"ERR …"}`.' },
    result: { anyOf: [listOf(RESULT), RESULT] },
    consumes: { type: JSON_TYPE, schema: { ...listOf(COMMAND), minItems: 1 } },
    run: (context) => runCommands(context, async () => parseCommands(await bodyOf(context)), true),
  },
  {
    ...COMMON,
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
    run: (context) => runCommands(context, async () => [requireReadOnly(context, await pathArgs(context))]),
  },
];

function runCommands(
  context: HttpContext,
  read: () => Promise<readonly CommandArgs[]>,
  isPipeline = false,
): Promise<HttpResponse> {
  return withOwnErrors(async () => {
    const commands = await read();
    commands.forEach(rejectClientReply);
    for (const command of commands) rejectSubscription(context, command);
    const replies = await runRedis(context, commands);
    const results = commands.map((_, i) => resultOf(replies[i], wantsBase64(context)));
    return isPipeline ? jsonResponse(results) : single(results[0]!);
  });
}

function transaction(context: HttpContext): Promise<HttpResponse> {
  return withOwnErrors(async () => {
    const commands = parseCommands(await bodyOf(context));
    commands.forEach(rejectUnqueueable);
    const replies = await runRedis(context, [[MULTI], ...commands, [EXEC]]);
    // Undefined if a command exceeded a protocol limit, which closes the connection.
    const outcome = replies[commands.length + 1];
    if (outcome?.type === 'array')
      return jsonResponse(outcome.items.map((item) => resultOf(item, wantsBase64(context))));
    // EXEC does not say why a command could not be queued, so report that command's own error.
    const refused = replies.slice(0, -1).find(({ type }) => type === 'error');
    const { error } = resultOf(refused ?? outcome, false) as { error: string };
    return single({ error: refused === undefined ? error : discardedBecause(error) });
  });
}

function single(result: Result): HttpResponse {
  return { ...jsonResponse(result), status: 'error' in result ? 400 : 200 };
}

function wantsBase64(context: HttpContext): boolean {
  return context.header('upstash-encoding') === 'base64';
}

/** Reports every error in the format that Upstash clients expect. */
async function withOwnErrors(run: () => Promise<HttpResponse>): Promise<HttpResponse> {
  try {
    return await run();
  } catch (error) {
    const { status, code, detail } = problemOf(error);
    const { headers, body } = jsonResponse({ error: `${code} ${detail}` });
    return { status, headers: error instanceof HttpError ? { ...headers, ...error.headers } : headers, body };
  }
}

function bodyOf({ request }: HttpContext): Promise<Uint8Array> {
  return request.readBody(VALUE_BYTES_MAX);
}

async function pathArgs(context: HttpContext): Promise<CommandArgs> {
  const args = context.captures[0]!.split('/').map((arg) => unescapeBytes(arg, false));
  const body = await bodyOf(context);
  if (body.length === 0) return args;
  requireVerbatimBody(context.request);
  return [...args, body];
}

/** Any other command affects at most its own connection, which ends with the request. */
function requireReadOnly({ host }: HttpContext, args: CommandArgs): CommandArgs {
  const [name = NO_BODY, subcommand = NO_BODY] = args;
  const command = host.redis.commands.find(name, 0, name.length);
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
function rejectSubscription({ host }: HttpContext, [name = NO_BODY]: CommandArgs): void {
  const command = host.redis.commands.find(name, 0, name.length);
  if (command !== undefined && changesSubscriptions(command))
    throw definite(
      'BAD_REQUEST',
      `${command.name.toUpperCase()} is not supported over HTTP; subscribe with a Redis client`,
    );
}

/** A command that MULTI does not queue could end the transaction before the commands that follow it. */
function rejectUnqueueable([name]: CommandArgs): void {
  const command = decoder.decode(name).toLowerCase();
  if (NEVER_QUEUED.has(command))
    throw definite('BAD_REQUEST', `${command.toUpperCase()} is not allowed inside a transaction`);
}
