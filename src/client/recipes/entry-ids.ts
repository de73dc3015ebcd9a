/** `XADD *` takes its id from the clock. Once a transaction's preview has shown that id, the commit must use the same one. */
import { latin1 } from '../../base/bytes.ts';
import type { Body } from '../../wire/body.ts';
import { replyIn } from '../requests/command-request.ts';
import type { Step } from '../requests/transaction-requests.ts';

const OPTIONS = /^(nomkstream |(maxlen|minid) ([=~] )?[\d-]+ |limit \d+ )*$/i;
const OPTION_BYTES_MAX = 64;

export function generatesId(step: Step): boolean {
  return wildcardIndex(step) >= 0;
}

/** @param step one that {@link generatesId}. */
export function withIdOf(step: Step, result: Body): Step {
  const [id, index] = [replyIn(result, 'xadd'), wildcardIndex(step)];
  if (id?.type !== 'string') return step;
  return { ...step, args: (step.args as Uint8Array[]).map((arg, i) => (i === index ? id.bytes : arg)) };
}

function wildcardIndex({ command, args }: Step): number {
  if (command !== 'xadd') return -1;
  const words = (args as Uint8Array[]).map((arg) => `${latin1(arg.subarray(0, OPTION_BYTES_MAX))} `);
  const index = words.indexOf('* ');
  return index >= 0 && OPTIONS.test(words.slice(0, index).join('')) ? index : -1;
}
