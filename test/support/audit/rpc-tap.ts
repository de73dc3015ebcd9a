/** Observes the peer RPCs that one node serves. */
import type { PeerRpc } from '../../../src/wire/peer-rpc.ts';
import type { AuditedNode } from './audited-node.ts';

export interface ServedRpc {
  readonly rpc: PeerRpc;
  readonly request: unknown;
  readonly sender: string;
}

/** @param onRequest runs when a request arrives, and returns what to call if the node replies without an error. */
export function tapRpcs(
  { parts: { links } }: AuditedNode,
  onRequest: (served: ServedRpc) => ((reply: unknown) => void) | undefined,
): void {
  const handlerOf = links.handlerOf.bind(links);
  links.handlerOf = (type) => {
    const handler = handlerOf(type);
    if (handler === undefined) return undefined;
    const { rpc } = handler;
    return {
      rpc,
      run(request, sender) {
        const onReply = onRequest({ rpc, request, sender: sender.name });
        const reply = handler.run(request, sender);
        // The link gets the handler's own promise, so the order of events stays.
        if (!(reply instanceof Promise)) onReply?.(reply);
        else if (onReply !== undefined) reply.then(onReply, () => {});
        return reply;
      },
    };
  };
}
