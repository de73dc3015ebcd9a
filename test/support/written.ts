/** Waits for a message between two nodes, so that a test can act while it is on its way. */
import { LENGTH_BYTES } from '../../src/wire/frame.ts';
import type { VirtualNetwork } from './virtual-network.ts';

/** Resolves when `from` has written a frame of this type to `to`. One at a time. */
export function written(network: VirtualNetwork, from: string, to: string, type: number): Promise<void> {
  return new Promise((resolve) => {
    network.onWrite = (socket, bytes) => {
      if (socket.host !== from || socket.peerHost !== to || !typesOf(bytes).includes(type)) return;
      network.onWrite = undefined;
      resolve();
    };
  });
}

/** An outbox writes whole frames. */
function typesOf(bytes: Uint8Array): number[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const types: number[] = [];
  for (let at = 0; at < bytes.length; at += LENGTH_BYTES + view.getUint32(at))
    types.push(view.getUint8(at + 4));
  return types;
}
