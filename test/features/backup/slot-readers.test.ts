/** Which views an increment reads for a slot, and what a poll of the members means. */
import t from 'tap';
import { HAS_HASH, IN_STEP, VOTES } from '../../../src/features/backup/notes/rpcs.ts';
import { readersOf, verdictOf } from '../../../src/features/backup/take/slot-readers.ts';
import { SLOT_COUNT } from '../../../src/ring/slot.ts';

const OWNERS = ['a', 'b', 'c'];

/** `s` is in step, `v` only votes, and `-` does neither. A digit is the slot's hash. */
const flagsOf = (text: string) =>
  (text[0] === 's' ? VOTES | IN_STEP : text[0] === 'v' ? VOTES : 0) | (/\d/.test(text) ? HAS_HASH : 0);

t.test('the readers of a slot', async (t) => {
  const cases: [views: string, kind: 'full' | 'increment', readers: string | undefined][] = [
    ['s1 s2 s3', 'increment', 'abc//'],
    ['s1 s1 s1', 'increment', 'a/bc/'],
    ['s1 s2 s1', 'increment', 'ab/c/'],
    ['s s s', 'increment', 'abc//'],
    ['s1 s2 v2', 'increment', 'ab/c/'],
    ['s1 s2 v3', 'increment', 'ab//'],
    ['v1 s1 v3', 'increment', 'b/a/'],
    ['v2 s1 v2', 'increment', 'b//ac'],
    ['s v -', 'increment', 'a//b'],
    ['v1 v1 v1', 'increment', undefined],
    ['s1 -1 -1', 'increment', undefined],
    ['v1 v1 v2', 'full', 'a/b/c'],
    ['- s1 s2', 'full', 'b//c'],
  ];
  for (const [views, kind, expected] of cases) {
    const summaries = views.split(' ').map((view, i) => {
      const hashes = new Uint8Array(8).fill(Number(view[1] ?? 0));
      return [OWNERS[i]!, { slots: Uint8Array.of(flagsOf(view)), hashes, notes: 0, records: 0 }] as const;
    });
    const readers = readersOf(0, OWNERS, new Map(summaries), kind);
    const shown = readers && [readers.inStep, readers.equal, readers.compared].map((names) => names.join(''));
    t.equal(shown?.join('/'), expected, `${kind}: ${views}`);
  }
});

t.test('the verdict of a poll', async (t) => {
  // `n` has notes, `f` is filling up, `?` is live but silent, and `x` is down.
  const cases = {
    's s s': 'unchanged',
    's s x': 'unchanged',
    's s -': 'unchanged',
    's s sn': 'changed',
    's x x': 'changed',
    's ? -': 'changed',
    's s sf': 'urgent',
    's s v': 'urgent',
    'v v ?': 'urgent',
    'v v x': 'gap',
    'v v v': 'gap',
  };
  for (const [replies, expected] of Object.entries(cases)) {
    const polls = replies.split(' ').flatMap((reply, i) => {
      const slots = new Uint8Array(SLOT_COUNT).fill(flagsOf(reply));
      const poll = { slots, hasNotes: reply[1] === 'n', isFilling: reply[1] === 'f' };
      return reply === 'x' ? [] : [[OWNERS[i]!, reply === '?' ? undefined : poll] as const];
    });
    t.equal(
      verdictOf(() => OWNERS, new Map(polls)),
      expected,
      replies,
    );
  }
});
