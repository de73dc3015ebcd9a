/**
 * Client RPCs: the requests of clients that have a MessagePack body. Each is declared once in this folder, for the gateway and
 * the library. `../CLIENTS.md` describes the fields.
 *
 * A field that a released node or client tolerates when it is invalid must stay `lenient`, or keep its `fallback`.
 */
import { definite, type KvError } from '../../base/errors.ts';
import { typeName } from '../message-type.ts';
import { type Infer, Invalid, type Schema } from '../schema.ts';

export interface ClientRequest<Request = unknown> {
  /** The message type. */
  readonly type: number;
  readonly request: Schema<Request>;
}

export interface ClientRpc<Request = unknown, Reply = unknown> extends ClientRequest<Request> {
  readonly reply: Schema<Reply>;
}

/** A request whose reply depends on the step or operation that it names. */
export interface SteppedRpc extends ClientRequest {
  readonly replies: Readonly<Record<string, Schema<unknown>>>;
}

export type RequestOf<R extends ClientRequest> = Infer<R['request']>;
export type ReplyOf<R extends ClientRpc> = Infer<R['reply']>;
export type StepReply<R extends SteppedRpc, Step extends keyof R['replies']> = Infer<R['replies'][Step]>;

/** One step, as an RPC of its own. */
export function stepOf<R extends SteppedRpc, Step extends keyof R['replies'] & string>(
  { type, request, replies }: R,
  step: Step,
): ClientRpc<RequestOf<R>, StepReply<R, Step>> {
  return { type, request, reply: replies[step] } as ClientRpc<RequestOf<R>, StepReply<R, Step>>;
}

/** @throws KvError `BAD_REQUEST`, which names the invalid field. */
export function readClientRequest<Q>({ type, request }: ClientRequest<Q>, body: unknown): Q {
  const value = request.read(body);
  if (value instanceof Invalid) throw refusal(`${typeName(type)} request`, value);
  return value;
}

/** Like {@link readClientRequest}, for an operation or a condition in a request. */
export function readStep<T>(schema: Schema<T>, body: unknown): T {
  const value = schema.read(body);
  if (value instanceof Invalid) throw refusal('step', value);
  return value;
}

function refusal(what: string, { problem, field }: Invalid): KvError {
  return definite('BAD_REQUEST', problem ?? `malformed ${what}${field ? `: invalid ${field}` : ''}`);
}
