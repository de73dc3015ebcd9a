/** Intercepts the peer RPCs of all nodes in this process, just before they are sent. */
import { PeerLink } from '../../src/links/peer-link.ts';
import { type Body, decodeBody, encodeBody } from '../../src/wire/body.ts';
import { type PeerRpc, readRequest } from '../../src/wire/peer-rpc.ts';
import { patch } from './planted/planted-bug.ts';

export interface Call {
  readonly rpc: PeerRpc;
  readonly to: string;
  readonly request: { readonly task?: string; readonly reported?: unknown };
}

/** @param before the RPC waits for its promise, and fails with it. @returns a function that ends the interception. */
export function beforeCalls(before: (call: Call, link: PeerLink) => Promise<void> | undefined): () => void {
  const { call } = PeerLink.prototype;
  return patch(PeerLink.prototype, {
    call<Q, R>(rpc: PeerRpc<Q, R>, request: Q, timeoutMs: number) {
      const waiting = before({ rpc, to: this.name, request } as Call, this);
      if (waiting === undefined) return (call<Q, R>).call(this, rpc, request, timeoutMs);
      // A link encodes the request at once, so its caller may reuse the buffers.
      const copy = readRequest(rpc, decodeBody(encodeBody(rpc.request.write(request) as Body).slice())!);
      return waiting.then(() => (call<Q, R>).call(this, rpc, copy, timeoutMs));
    },
  });
}
