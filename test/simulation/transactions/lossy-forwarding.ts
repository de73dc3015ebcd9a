/** Runs in which FORWARD and OFFER often fail. Random faults rarely strike between an offer and its reply. */
import { indefinite } from '../../../src/base/errors.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { PeerLink } from '../../../src/links/peer-link.ts';
import { FORWARD, OFFER } from '../../../src/transactions/forwarding/rpcs.ts';
import type { GivenOptions } from '../options.ts';
import { patch } from '../planted/planted-bug.ts';
import { simulate } from '../simulator.ts';

/** Each kind of failure hits one call in this many. */
const FAILURE_EVERY = 10;
const { call } = PeerLink.prototype;

/** A call times out before it arrives, after it was handled, or when any offer is answered meanwhile. @returns the violations. */
export async function simulateLossyForwarding(seed: number, given: GivenOptions): Promise<readonly string[]> {
  const random = new SeededRandom(seed);
  const atNextOffer: (() => void)[] = [];
  const restore = patch(PeerLink.prototype, {
    call(rpc, ...rest) {
      const reply = call.call(this, rpc, ...rest) as Promise<never>;
      if (rpc.type !== FORWARD.type && rpc.type !== OFFER.type) return reply;
      return new Promise((resolve, reject) => {
        const timeOut = () => reject(indefinite('QUORUM_TIMEOUT', `${rpc.name} timed out`));
        const fate = (['early', 'late', 'at an offer'] as const)[random.below(FAILURE_EVERY)];
        if (fate === 'early') timeOut();
        if (fate === 'at an offer') atNextOffer.push(timeOut);
        reply.then((body) => {
          if (rpc.type === OFFER.type) for (const each of atNextOffer.splice(0)) each();
          if (fate === 'late') timeOut();
          else resolve(body);
        }, reject);
      });
    },
  });
  return (await simulate(seed, given).finally(restore)).failures;
}
