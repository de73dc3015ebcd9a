/** Random histories of streams with consumer groups. Idle times are whole hours, so no reply depends on the test's speed. */
import type { Random } from '../../../../src/ports/random.ts';
import { oneIn, pick } from '../random-words.ts';
import { cases } from './cases.ts';
import type { Words } from './pair.ts';
import { expand, type Placeholders } from './random-commands.ts';

export const STREAM_KEYS = ['x1', 'x2'];

/** In the notation of `random-commands.ts`. */
const FREQUENT = cases(`
  xreadgroup group G C count n ?noack streams X >, xreadgroup group G C count n streams X X > >|id, xack X G *id
  xreadgroup group G C ?count_n streams X 0|id, xclaim X G C idle-min *id ?idle_7200000 ?retrycount_n ?force ?justid ?lastid_id
  xautoclaim X G C idle-min from ?count_n ?justid, xpending X G ?idle_idle-min from to n ?C, xinfo groups X, xdel X *id
  xgroup create X G 0|$|id mkstream ?entriesread_n`);
const RARE = cases(`
  xadd X ?nomkstream maxlen long next a v, xadd X id a v, xtrim X maxlen long|long|n, xtrim X minid id, xlen X, xpending X G
  xrange X from to ?count_n, xrevrange X to from ?count_n, xread ?count_n streams X X id id|$, xinfo stream X, xinfo consumers X G
  xsetid X next ?entriesadded_long ?maxdeletedid_id, xgroup setid X G 0|$|id ?entriesread_n, xgroup destroy X G
  xgroup createconsumer X G C, xgroup delconsumer X G C, xinfo stream X full ?count_n, copy X X replace`);
const GROUP_NAMES = ['g', 'g\0', 'aaa'];
const RECENT_IDS = 150;

/** One list of commands that creates the groups, and `count` random lists. */
export function randomStreamCommands(random: Random, count: number): Words[][] {
  let appended = 0;
  const idAt = (n: number) => `${n >> 1}-${n & 1}`;
  const id = () => idAt(Math.max(0, appended + 2 - random.below(RECENT_IDS)));
  const bound = (end: string) => () => pick(random, [end, end, id(), `(${id()}`, id().slice(0, -2)]);
  const placeholders: Placeholders = {
    X: () => pick(random, STREAM_KEYS),
    G: () => pick(random, GROUP_NAMES),
    C: () => pick(random, ['c', 'c\xff', 'bbb', '']),
    id,
    next: () => idAt(++appended),
    from: bound('-'),
    to: bound('+'),
    long: () => String(50 + random.below(200)),
    'idle-min': () => pick(random, ['0', '3600000']),
  };
  const some = (countMax: number, template: () => string) =>
    Array.from({ length: 1 + random.below(countMax) }, () => expand(random, template(), 12, placeholders));
  return [
    STREAM_KEYS.flatMap((key) => GROUP_NAMES.map((name) => ['xgroup', 'create', key, name, '0', 'mkstream'])),
    ...Array.from({ length: count }, () =>
      oneIn(random, 5)
        ? some(20, () => 'xadd X next a v ?e_v')
        : some(6, () => pick(random, pick(random, [FREQUENT, RARE]))),
    ),
  ];
}
