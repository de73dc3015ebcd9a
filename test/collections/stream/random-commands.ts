/** Random commands on the streams `a` and `b`. Their ids grow with `step`. */
import type { SeededRandom } from '../../../src/base/seeded-random.ts';

/** A word with `/` is a choice, in which `_` is a space. */
const TEMPLATES: readonly (readonly [weight: number, template: string])[] = [
  [12, 'xadd KEY ////nomkstream/maxlen_40 NEW field value /other_value'],
  [
    8,
    'xreadgroup group GROUP CONSUMER /count_N/count_1 ///noack streams KEY_>/KEY_>/KEY_ID/KEY_0/KEY_KEY_>_>',
  ],
  [2, 'xack KEY GROUP ID ID ID'],
  [2, 'xclaim KEY GROUP CONSUMER 0/0/500000 ID ID ID /force /justid //idle_900000/retrycount_N/lastid_ID'],
  [2, 'xautoclaim KEY GROUP CONSUMER 0/500000 -/ID/(ID /count_N /justid'],
  [2, 'xpending KEY GROUP /idle_500000 -/ID/(ID +/ID/(ID N /CONSUMER'],
  [2, 'xgroup|create KEY GROUP 0/$/ID /mkstream //entriesread_N'],
  [1, 'xgroup|setid KEY GROUP 0/$/ID /entriesread_N'],
  [1, 'xgroup|createconsumer/xgroup|delconsumer KEY GROUP CONSUMER'],
  [2, 'xgroup|destroy/xpending/xpending/xinfo|consumers KEY GROUP'],
  [3, 'xinfo|groups/xinfo|groups/xinfo|stream/xlen KEY'],
  [1, 'xinfo|stream KEY full /count_N'],
  [1, 'xdel KEY ID ID'],
  [1, 'xtrim KEY maxlen_N/maxlen_=_20/minid_ID'],
  [1, 'xsetid KEY ID/NEW /entriesadded_30 /maxdeletedid_ID'],
  [2, 'xrange/xrevrange KEY -/+/ID/(ID -/+/ID/(ID /count_N'],
  [1, 'xread /count_N streams a b 0/$/ID ID'],
];
const WEIGHTED = TEMPLATES.flatMap(([weight, template]) => Array<string>(weight).fill(template));

export function randomStreamCommand(random: SeededRandom, step: number): string[] {
  const pick = (choices: readonly string[]) => choices[random.below(choices.length)]!;
  const ms = step >>> 3;
  const values: Record<string, () => string> = {
    KEY: () => pick(['a', 'a', 'b']),
    GROUP: () => pick(['g', 'g', 'gc', 'streams']),
    CONSUMER: () => pick(['c', 'cc', 'd']),
    NEW: () => `${ms}${pick(['-*', '-*', '-1', ''])}`,
    ID: () => `${Math.max(0, ms - random.below(10))}${pick(['', '-0', '-1'])}`,
    N: () => String(random.below(5)),
  };
  return pick(WEIGHTED)
    .split(' ')
    .flatMap((word) => pick(word.split('/')).split('_'))
    .filter((word) => word !== '')
    .map((word) => word.replace(/[A-Z]+/, (name) => values[name]!()));
}
