/** Rules of inquiries about forwarded requests (`src/docs/atomic-operations.md`). */
import { Inquiries } from '../../../src/transactions/forwarding/inquiries.ts';
import { NEVER, ReplyLog } from '../../../src/transactions/forwarding/reply-log.ts';
import { erasedReceiptOnASilentLink } from '../scenarios/erased-receipt-on-a-silent-link.ts';
import { playing } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';

const RAN_TWICE = /the number in the end: expected 100, found 101/;
const { send } = Inquiries.prototype;

export const INQUIRY_BUGS: readonly PlantedBug[] = [
  {
    name: 'inquiries: a target denies a request that has arrived',
    run: playing(erasedReceiptOnASilentLink),
    violation: RAN_TWICE,
    plant: () => patch(ReplyLog.prototype, { outcomeOf: () => NEVER }),
  },
  {
    name: 'inquiries: a request runs again if its target cannot tell the outcome',
    run: playing(erasedReceiptOnASilentLink),
    violation: RAN_TWICE,
    plant: () =>
      patch(Inquiries.prototype, {
        send(...args) {
          const sent = send.apply(this, args);
          const inquire = () => sent.inquire().then((reply) => (reply === 'unknown' ? 'never' : reply));
          return { ...sent, inquire } as never;
        },
      }),
  },
];
