/** A Lua script. Its first run sends the source, and learns the SHA-1 from the node. Later runs send only that. */

import { type BytesLike, copyBytes } from '../../base/bytes.ts';
import { fitsAllDatabases } from '../../base/databases.ts';
import { definite, KvError, messageOf } from '../../base/errors.ts';
import { VALUE_BYTES_MAX } from '../../base/limits.ts';
import type { ReplyOf } from '../../wire/requests/client-rpc.ts';
import { EVAL_RPC } from '../../wire/requests/commands.ts';
import { REPLY_LIMITS, type Reply, ReplyReader } from '../../wire/resp/reply-reader.ts';
import { traceMethods } from '../diagnostics/traced-methods.ts';
import type { Dispatcher } from '../dispatcher.ts';
import type { EvalOptions, ScriptOptions } from '../options/messaging-options.ts';
import { checkNames } from '../options/option-names.ts';
import { flagOf } from '../options/options.ts';
import { bufferReply, type CommandBufferReply, textReply } from '../requests/command-reply.ts';
import { argumentBytes, requestSizeOf } from '../requests/command-request.ts';
import { isList, optionalListOf } from '../requests/iterables.ts';
import { bodyRequest } from '../requests/operations.ts';
import { RESEND, type Request } from '../transport/request.ts';
import { boundedBytes } from './arguments.ts';

/** What a script returns, converted as in Redis: a number loses its fraction, `true` is 1, and `false` and `nil` are null. */
export type ScriptReply = string | number | bigint | null | ScriptReply[] | { [field: string]: ScriptReply };

export interface ScriptPorts {
  readonly dispatcher: Dispatcher;
}

interface Evaluated {
  readonly reply: Uint8Array;
  readonly sha: string | undefined;
}

/** A script may nest deeper, and return a longer status, than any command. */
const LIMITS = { ...REPLY_LIMITS, depthMax: 256, lineBytesMax: VALUE_BYTES_MAX };

/** `T` is the type that the caller expects of the reply. It is not checked. */
export class Script<T = ScriptReply> {
  readonly #source: Uint8Array;
  readonly #isReadOnly: boolean;
  readonly #ports: ScriptPorts;
  #sha: string | undefined;

  static {
    traceMethods(Script.prototype, {
      prefix: 'script.',
      names: ['run', 'runBuffer'],
      diagnosticsOf: (script) => script.#ports.dispatcher.diagnostics,
    });
  }

  constructor(source: BytesLike, options: ScriptOptions, ports: ScriptPorts) {
    checkNames(options, 'script');
    this.#source = copyBytes(boundedBytes(source, 'a script', VALUE_BYTES_MAX));
    this.#isReadOnly = flagOf(options.readOnly, 'readOnly') === true;
    this.#ports = ports;
  }

  /** Like the client's `eval`. */
  async run(options: EvalOptions = {}): Promise<T> {
    return textReply(await this.#evaluate(options)) as T;
  }

  /** Like the client's `evalBuffer`. */
  async runBuffer(options: EvalOptions = {}): Promise<CommandBufferReply> {
    return bufferReply(await this.#evaluate(options));
  }

  async #evaluate(options: EvalOptions): Promise<Reply> {
    const { dispatcher } = this.#ports;
    if (isList(options)) throw definite('BAD_REQUEST', 'pass keys and arguments as { keys: […], args: […] }');
    checkNames(options, 'eval');
    const call = {
      ...options,
      keys: optionalListOf(options.keys, 'keys'),
      args: optionalListOf(options.args, 'args'),
    };
    const request = this.#request(call, this.#sha);
    const result = (await dispatcher.run(request)) as Evaluated;
    this.#sha ??= result.sha;
    return parseReply(result.reply, request.isReadOnly);
  }

  #request(call: EvalOptions, sha: string | undefined): Request {
    // A declared key must be valid only if the script uses it.
    const keys = Array.from(call.keys!, (key) => boundedBytes(key, 'a key', VALUE_BYTES_MAX));
    const key = keys.find(({ length }) => fitsAllDatabases(length));
    const args = Array.from(call.args!, argumentBytes);
    const readOnly = flagOf(call.readOnly, 'readOnly') ?? this.#isReadOnly;
    const body = { ...(sha === undefined ? { source: this.#source } : { sha }), keys, args, readOnly };
    const result = (reply: ReplyOf<typeof EVAL_RPC>): Evaluated | typeof RESEND | undefined => {
      if (reply.skipped) return RESEND;
      if (reply.ordered) request.connection!.ordersScripts = true;
      const { sha: sent, ...rest } = request.body!;
      if (sent === undefined || !reply.missing) return reply.reply && { reply: reply.reply, sha: reply.sha };
      // The same request goes out again, so that it keeps its place among the calls on its keys.
      request.body = { ...rest, source: this.#source };
      return RESEND;
    };
    const { requestMs } = this.#ports.dispatcher.timeouts;
    const request: Request = bodyRequest({ rpc: EVAL_RPC, key, body, result }, call, requestMs);
    request.isReadOnly = readOnly;
    request.bodyBytes = requestSizeOf([this.#source, ...keys, ...args]);
    return request;
  }
}

/** A script can produce an invalid reply, such as `{ big_number = 'x' }`. That must not fail the connection's other requests. */
function parseReply(bytes: Uint8Array, isReadOnly: boolean): Reply {
  let problem = 'it is incomplete';
  try {
    const [reply] = new ReplyReader(LIMITS).read(bytes);
    if (reply !== undefined) return reply;
  } catch (error) {
    problem = messageOf(error);
  }
  throw new KvError('SCRIPT_FAILED', `the script has run, but its reply is invalid: ${problem}`, {
    definite: isReadOnly,
  });
}
