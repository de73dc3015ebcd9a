/** Connects the protocol of `--bootstrap-expect` (`membership/startup/forming.ts`) to a node's network and stop signal. */
import { definite } from '../base/errors.ts';
import type { LinkContext } from '../links/link-context.ts';
import type { PeerLink } from '../links/peer-link.ts';
import { requestOnce } from '../links/request-once.ts';
import type { Member } from '../membership/config/cluster-config.ts';
import { ownSupport } from '../membership/config/feature-level.ts';
import { Forming, type FormingOptions } from '../membership/startup/forming.ts';
import { founderListProblem } from '../membership/startup/founders.ts';
import { JOIN_TIMEOUT_MS, joinOnce } from '../membership/startup/joining.ts';
import type { StopSignal } from '../scheduling/stop-signal.ts';
import type { Body } from '../wire/body.ts';
import { FORM } from '../wire/message-type.ts';
import type { NodeContext } from './compose.ts';
import { ownFounder } from './startup/bootstrap.ts';

export interface FormingContext extends Pick<FormingOptions, 'formerPeers' | 'onWaiting'> {
  readonly node: NodeContext;
  readonly member: Member;
  readonly links: LinkContext<PeerLink>;
  readonly stopSignal: StopSignal;
}

const FORM_TIMEOUT_MS = 5000;

/** @throws KvError `BAD_REQUEST` if `--join` does not match `--bootstrap-expect`. */
export function composeForming({
  node,
  member,
  links,
  stopSignal,
  formerPeers,
  onWaiting,
}: FormingContext): Forming {
  const { options, ports } = node;
  const problem = founderListProblem(options.bootstrapExpect, options.join);
  if (problem !== undefined) throw definite('BAD_REQUEST', problem);
  // The requests of a round are in flight together, and a stop must cancel them all.
  const cancels = new Map<object, () => void>();
  const request = async (address: string, type: number, body: Body, timeoutMs: number): Promise<Body> => {
    if (stopSignal.isStopped) throw definite('CLOSED', 'the node is stopping');
    stopSignal.interrupt = () => {
      for (const cancel of cancels.values()) cancel();
    };
    const sent = { address, type, body };
    try {
      return await requestOnce(links, sent, timeoutMs, (cancel) => cancels.set(sent, cancel));
    } finally {
      cancels.delete(sent);
    }
  };
  const joiner = {
    member,
    support: ownSupport(options),
    ask: (address: string, type: number, body: Body) => request(address, type, body, JOIN_TIMEOUT_MS),
  };
  const sender = { member: { name: member.name, identity: member.identity } };
  return new Forming({
    own: ownFounder(options, member),
    addresses: options.join,
    formerPeers,
    onWaiting,
    sha256: (data) => ports.crypto.sha256(data),
    log: ports.log,
    ask: (address) => request(address, FORM, sender, FORM_TIMEOUT_MS),
    join: (address) => joinOnce(joiner, address),
    pause: (milliseconds) => stopSignal.sleep(milliseconds),
    isStopped: () => stopSignal.isStopped,
  });
}
