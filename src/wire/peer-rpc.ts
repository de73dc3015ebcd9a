/**
 * Peer RPCs: requests with a MessagePack body, whose reply is RESULT or ERROR. Each is declared once with {@link peerRpc}, beside the
 * component that serves it. That component lists it in its `handlers`, and senders pass it to `call`.
 */
import { assert, definite, indefinite, type KvError } from '../base/errors.ts';
import { nameType } from './message-type.ts';
import { Invalid, type Schema } from './schema.ts';

export interface PeerRpc<Request = unknown, Reply = unknown> {
  readonly name: string;
  /** The message type. It is never changed or reused. */
  readonly type: number;
  readonly request: Schema<Request>;
  readonly reply: Schema<Reply>;
  /** A link feature. This node advertises it, and sends the RPC only to peers that do. */
  readonly feature?: string;
  /** The RPC is sent only from this feature level on. Receivers do not check it: the sender may have learned of it first. */
  readonly level?: number;
  /** The peer may hold its reply back, so a late one does not mark it as stalled. */
  readonly mayWait?: boolean;
}

export type RequestOf<R extends PeerRpc> = Parameters<R['request']['write']>[0];
export type ReplyOf<R extends PeerRpc> = Parameters<R['reply']['write']>[0];

export interface RpcPeer {
  /** Rejects with a KvError on a refusal, a malformed reply, a timeout or the loss of the connection. */
  call<Q, R>(rpc: PeerRpc<Q, R>, request: NoInfer<Q>, timeoutMs: number): Promise<R>;
}

/** Calls members by name. Rejects immediately if there is no link. */
export interface RpcMembers {
  call<Q, R>(name: string, rpc: PeerRpc<Q, R>, request: NoInfer<Q>, timeoutMs: number): Promise<R>;
}

/** The link on which a request arrived. A handler may ask for more of it. */
export interface RpcSender {
  readonly name: string;
}

export interface RpcHandler<Sender = RpcSender> {
  readonly rpc: PeerRpc;
  readonly run: (request: unknown, sender: Sender) => unknown;
}

const declared: PeerRpc[] = [];

/** Declares an RPC, at the top level of a module. @throws Error if the type number is taken. */
export function peerRpc<Q, R>(
  name: string,
  type: number,
  declaration: Omit<PeerRpc<Q, R>, 'name' | 'type'>,
): PeerRpc<Q, R> {
  const rpc = { name, type, ...declaration };
  nameType(type, name);
  declared.push(rpc);
  return rpc;
}

/** The RPCs of all loaded modules, by type number. */
export function declaredRpcs(): PeerRpc[] {
  return [...declared].sort((a, b) => a.type - b.type);
}

/** @param run gets only valid requests. It throws a KvError to refuse one. */
export function handle<Q, R, Sender = RpcSender>(
  rpc: PeerRpc<Q, R>,
  run: (request: Q, sender: Sender) => NoInfer<R> | Promise<NoInfer<R>>,
): RpcHandler<Sender> {
  return { rpc, run: run as RpcHandler<Sender>['run'] };
}

/** Calls one of this node's own handlers. Both messages pass their schemas, as they would on a link. */
export async function callLocally<Q, R>(
  handlers: readonly RpcHandler[],
  name: string,
  rpc: PeerRpc<Q, R>,
  request: NoInfer<Q>,
): Promise<R> {
  const handler = handlers.find((each) => each.rpc === rpc);
  assert(handler !== undefined, 'a local call has a handler');
  const reply = await handler.run(readRequest(rpc, rpc.request.write(request)), { name });
  return readResult(rpc, rpc.reply.write(reply as R), name);
}

/** @throws KvError `BAD_REQUEST` */
export function readRequest<Q>(rpc: PeerRpc<Q>, body: unknown): Q {
  const request = rpc.request.read(body);
  if (request instanceof Invalid) throw malformedRequest(rpc, request.problem);
  return request;
}

/** @throws KvError `PROTOCOL` */
export function readResult<R>(rpc: PeerRpc<unknown, R>, body: unknown, peer: string): R {
  const reply = rpc.reply.read(body);
  if (reply instanceof Invalid) throw malformedResult(rpc, peer, reply.problem);
  return reply;
}

export function malformedRequest({ name }: PeerRpc, problem?: string): KvError {
  return definite('BAD_REQUEST', problem ?? `malformed ${name}`);
}

export function malformedResult({ name }: PeerRpc, peer: string, problem?: string): KvError {
  return indefinite('PROTOCOL', problem ?? `${peer} sent a malformed response to ${name}`);
}
