/** Shows what hosts write to connections that they still consider open. */
import { latin1 } from '../../../src/base/bytes.ts';
import type { VirtualNetwork } from '../../support/virtual-network.ts';
import { jobsIn } from './jobs.ts';

type Listener = (text: string, otherHost: string) => void;

export class WireTap {
  readonly bySender = new Map<string, Listener>();
  readonly byReceiver = new Map<string, Listener>();

  constructor(network: VirtualNetwork) {
    const { onWrite } = network;
    network.onWrite = (socket, bytes) => {
      onWrite?.(socket, bytes);
      this.bySender.get(socket.host)?.(latin1(bytes), socket.peerHost);
      this.byReceiver.get(socket.peerHost)?.(latin1(bytes), socket.host);
    };
  }

  /** A list that collects the jobs written to a host, until the next call for it. A node may write after the client has left. */
  jobsTo(host: string): readonly string[] {
    const jobs: string[] = [];
    this.byReceiver.set(host, (text) => jobs.push(...jobsIn(text)));
    return jobs;
  }
}
