/** Both ends of a peer link without a connection, for tests that write and inspect bodies in their wire form. */
import type { Body } from '../../src/wire/body.ts';
import { type PeerRpc, type RpcHandler, readRequest, readResult } from '../../src/wire/peer-rpc.ts';

/** Passes a request's body to a component, and returns the body of its reply. */
export async function serveRpc<Sender>(
  { handlers }: { readonly handlers: readonly RpcHandler<Sender>[] },
  type: number,
  body: Body,
  sender = { name: 'a' } as Sender,
): Promise<Body> {
  const { rpc, run } = handlers.find((handler) => handler.rpc.type === type)!;
  return rpc.reply.write(await run(readRequest(rpc, body), sender)) as Body;
}

/** The `call` of a peer whose replies come from `answer`. */
export function callOver(answer: (type: number, body: Body) => Promise<Body>, name = 'peer') {
  return async <Q, R>(rpc: PeerRpc<Q, R>, request: Q): Promise<R> =>
    readResult(rpc, await answer(rpc.type, rpc.request.write(request) as Body), name);
}
