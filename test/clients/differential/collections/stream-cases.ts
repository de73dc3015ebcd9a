/** The cases of `cases.ts` for streams. No id comes from a clock: `*` follows only ids in the future. */
const U64 = '18446744073709551615';
const LAST = `${U64}-${U64}`;
const FUTURE = '9000000000000';
const HOUR = 3_600_000;

const entries = (key: string): string =>
  ['1-1 a 1', '1-2 a 2 a 3', "2-0 '' ''", '3-0 \xff\0 \r\n', '5-5 b 5']
    .map((entry) => `xadd ${key} ${entry}`)
    .join('; ');

/** `@e` has only entries, and `@e0` none. In `@g`, `c` has two pending entries, and `d` one that is idle for two hours. */
export const STREAM_FIXTURES = {
  '@e': entries('@e'),
  '@e0': 'xadd @e0 maxlen 0 7-7 a 1',
  '@g': `${entries('@g')}; xgroup create @g g 0; xgroup create @g late $; xreadgroup group g c count 3 streams @g >; xclaim @g g d 0 2-0 idle ${2 * HOUR}`,
  '@g2': `${entries('@g2')}; xgroup create @g2 g 2`,
};

const SPECIAL_IDS = '0 1 - + $ > (1-2 9-*'.split(' ');
const ID_SPELLINGS =
  `0-0 0-1 01-02 +2 1-+2 -1 1--1 1- x '' 1-2-3 1.5 \t2 (2 (- (+ ( (0-0 *-1 ${U64} ${LAST} (${LAST}
  18446744073709551616 1-18446744073709551616 ${'0'.repeat(127)}2`.split(/[ \n]+/);
const NUMBERS = '0 2 -1 -2 x'.split(' ');

const WITH_ID = `
  xadd @e ID a 1, xadd @x ID a 1, xadd @e minid ID 9 a 1, xtrim @e minid ID, xrange @e ID +, xrange @e - ID, xrevrange @e ID -
  xrevrange @e + ID, xdel @e 1-1 ID, xdel @x ID, xread streams @e ID, xread streams @x ID, xsetid @e ID, xsetid @e0 ID
  xsetid @e 9 maxdeletedid ID, xgroup create @e g ID, xgroup create @x g ID mkstream, xgroup setid @g g ID, xack @g g 1-1 ID
  xack @g none ID, xreadgroup group g c streams @g ID, xpending @g g ID + 9, xpending @g g - ID 9, xclaim @g g d 0 ID
  xclaim @g g d 0 1-1 lastid ID, xautoclaim @g g d 0 ID`;

const WITH_NUMBER = `
  xadd @e maxlen NUMBER 9 a 1, xtrim @e maxlen NUMBER, xtrim @e maxlen ~ 99 limit NUMBER, xtrim @e maxlen 1 limit NUMBER
  xrange @e - + count NUMBER, xrevrange @x + - count NUMBER, xread count NUMBER streams @e 0, xread block NUMBER streams @e 0
  xsetid @e 9 entriesadded NUMBER, xsetid @e0 9 entriesadded NUMBER, xgroup create @e g 2 entriesread NUMBER
  xgroup setid @g g 2 entriesread NUMBER, xreadgroup group g c count NUMBER streams @g >, xreadgroup group g c count NUMBER streams @g 0
  xpending @g g - + NUMBER, xclaim @g g d 0 1-1 retrycount NUMBER, xclaim @g g d 0 1-1 idle NUMBER, xclaim @g g d 0 1-1 time NUMBER
  xclaim @g g c NUMBER 2-0, xautoclaim @g g c NUMBER 2, xautoclaim @g g d 0 0 count NUMBER, xinfo stream @g full count NUMBER
  xpending @g g idle NUMBER 2 + 9, xreadgroup block NUMBER group g c streams @g >`;

const ENTRIES = `
  xadd @e 5-5 a 1, xadd @e 5-* a 1, xadd @e 4-* a 1, xadd @x 0-* a 1, xadd @e0 7 a 1, xadd @e 9 a 1 b, xadd @t 0 a 1, xadd @t 9 a 1 b
  xadd @x ${FUTURE} a 1; xadd @x * a 1, xadd @x ${FUTURE}-${U64} a 1; xadd @x * a 1
  xadd @x ${LAST} a 1; xadd @x * a 1; xadd @x 1 a 1, xadd @x nomkstream 1 a 1, xadd @e NOMKSTREAM MAXLEN = 2 9 a 1, xadd @e maxlen 1 9
  xadd @e maxlen 1 minid 1 9 a 1, xadd @e maxlen 1 maxlen 2 9 a 1, xadd @e limit 1 9 a 1, xadd @e limit 0 9 a 1, xadd @e maxlen ~ 1
  xadd @e maxlen ~ 99 9 a 1, xadd @e minid ~ 1 limit 5 9 a 1, xadd @e nomkstream nomkstream nomkstream, xadd @e minid 99 9 a 1
  xtrim @e maxlen ~, xtrim @e maxlen = 1, xtrim @e limit 1, xtrim @e limit 0, xtrim @e x 1, xtrim @e maxlen 1 x, xtrim @x maxlen x
  xtrim @e maxlen 1 nomkstream, xtrim @t maxlen x, xtrim @g maxlen 0; xlen @g; exists @g, xtrim @e maxlen ~ 0, xtrim @e minid ~ 9
  xrange @e 1 1, xrange @e 3 2, xrange @e (1 (3, xrange @e - + count, xrange @e - + x 1, xrange @e - + count 1 COUNT 2, xrange @t x +
  xrevrange @e + - count 2, xrevrange @e (5-5 (1-1, xrange @e0 - +, xrange @e0 - + count 0, xdel @e 1-1 1-1 9, xdel @e 5-5 2; xadd @e 5-5 a 1
  xdel @e 1-1 1-2 2 3 5-5; type @e; xinfo stream @e, xdel @t x, xsetid @x 1, xsetid @e 9 entriesadded 7 maxdeletedid 4, xsetid @e 9 x
  xsetid @e 9 entriesadded, xtrim @e maxlen 0; xsetid @e 4, xdel @e 3; xsetid @e 9 maxdeletedid 0, xdel @e 3; xsetid @e 9 maxdeletedid 1
  xread streams @e @x @g 3 0 2, xread streams @e @e 3 2, xread count 1 streams @e @g 0 0, xread streams @e @g 0, xread streams @e @t 0 0
  xread count 1 streams, xread count 1 count 2, xread x streams @e 0, xread noack streams @e 0, xread group g c streams @g >
  xread streams @e0 0, xdel @e 5-5; xread streams @e 3, xread streams @t x`;

const GROUPS = `
  xgroup create @g g 0, xgroup create @e '' $, xgroup CREATE @x g $ MKSTREAM, xgroup create @e g 0 x, xgroup create @t g 0 mkstream
  xgroup create @e g 0 entriesread, xgroup create @e g 0 mkstream mkstream entriesread 1, xgroup create @e g, xgroup x @g g, xgroup x
  xgroup setid @g none 0, xgroup setid @x g 0, xgroup setid @g g 0 mkstream, xgroup setid @g g 0; xreadgroup group g e streams @g >
  xgroup destroy @g g; xgroup create @g g 0, xgroup destroy @g none, xgroup destroy @x g, xgroup destroy @g g x, xgroup destroy @t g
  xgroup createconsumer @g g c, xgroup createconsumer @g g '', xgroup createconsumer @g none c, xgroup createconsumer @x g c
  xgroup delconsumer @g g c, xgroup delconsumer @g g none, xgroup delconsumer @g none c, xgroup delconsumer @g g
  xgroup create @g g\0 0; xgroup create @g aa 0; xreadgroup group g\0 c streams @g >; xinfo groups @g; xgroup destroy @g g
  xreadgroup group g aa count 1 streams @g >; xreadgroup group g c\0 streams @g >; xpending @g g; xinfo consumers @g g
  xreadgroup group g c noack streams @g >, xreadgroup group late new streams @g >, xreadgroup group g new streams @g 0
  xreadgroup group none c streams @g >, xreadgroup group g c streams @g @g2 0 >, xreadgroup group g c streams @g @e > >
  xreadgroup group g c count 1 streams @g @g > >, xreadgroup count 1 noack streams @g >, xreadgroup group g c streams @g @g2 >
  xdel @g 1-1; xreadgroup group g c streams @g 0, xtrim @g maxlen 0; xreadgroup group g c streams @g @g 0 >
  xreadgroup group streams streams streams @g >, xack @g g 1-1 1-1 2 9, xack @g late 1-1
  xpending @g late, xpending @g none, xpending @g g - + 9 c, xpending @g g - + 9 none, xpending @g g idle ${HOUR} - + 1, xpending @g g -
  xpending @g g - +, xpending @g g idle 0 - +, xpending @g g IDLE ${HOUR} - + 9 c, xpending @g g - + 9 c x, xpending @g g + - 9
  xpending @g g idle 0 - + 9 c x, xpending @x g - + x, xclaim @g g e ${HOUR} 1-1 2, xclaim @g g e ${3 * HOUR} 2, xclaim @g g c 0 1-1 1-1
  xclaim @g g e 0 1-2 1-1 justid, xclaim @g g e 0 3, xclaim @g g e ${HOUR} 3 9 force, xclaim @g g e 0 3 FORCE JUSTID, xclaim @g g e 0 force
  xclaim @g g e 0 3 force; xreadgroup group g c streams @g >, xclaim @g g e 0 1-1 x, xclaim @g g e 0 1-1 idle, xclaim @g none e x 1-1
  xclaim @g g e 0 1-1 time ${FUTURE}, xdel @g 1-1; xclaim @g g e ${HOUR} 1-1 1-2, xautoclaim @g g e ${HOUR} 0, xautoclaim @g g e 0 0 justid
  xautoclaim @g g e ${3 * HOUR} 0, xautoclaim @g none e 0 0, xautoclaim @g none e x 0, xautoclaim @g g e 0 0 x, xautoclaim @g g e 0 0 count
  xdel @g 1-1 1-2; xautoclaim @g g e 0 0 count 1; xautoclaim @g g e ${HOUR} 0, xautoclaim @g g e 0 0 count 9223372036854775807
  xinfo stream @e0, xinfo stream @e0 full, xinfo STREAM @g FULL, xinfo stream @g x, xinfo stream @g full count, xinfo stream @g full x 1
  xinfo stream @x x, xinfo groups @e, xinfo groups @x, xinfo groups @t, xinfo groups @g x, xinfo consumers @g late, xinfo consumers @g none
  xinfo consumers @g, xinfo x @g, xinfo stream, xdel @g 3; xinfo groups @g; xreadgroup group g c streams @g >; xinfo groups @g
  xtrim @g maxlen 1; xinfo groups @g; xreadgroup group g c streams @g >, xgroup create @e0 g 0; xinfo groups @e0
  copy @g @x; xack @x g 1-1, rename @e0 @x; xadd @x 7-* a 1, copy @e0 @x; object encoding @x`;

function withEach(text: string, placeholder: string, words: readonly string[]): string {
  return words.map((word) => text.replaceAll(placeholder, () => word)).join('');
}

export const STREAM_CASES = ENTRIES + GROUPS;
/** Without XREAD's `+`, which Redis 7.0 lacks. */
export const STREAM_ARGUMENT_CASES =
  withEach(WITH_ID, 'ID', SPECIAL_IDS).replace(/ xread streams @\w \+,/g, '') +
  withEach(WITH_NUMBER, 'NUMBER', NUMBERS) +
  withEach(', xrange @e ID +; xrange @e - ID; xread streams @e ID; xadd @x ID a 1', 'ID', ID_SPELLINGS);
