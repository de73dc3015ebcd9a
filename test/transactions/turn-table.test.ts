/** The order in which turns are granted. */
import t from 'tap';
import { type Turn, TurnTable } from '../../src/transactions/contention/turn-table.ts';

// `A12` requests a turn for keys 1 and 2, `a1` a brief one, and `-A` releases A.
for (const [title, script, expected] of [
  ['different keys do not wait', 'A12 B34', 'AB'],
  ['a shared key waits', 'A12 B23', 'A'],
  ['a release grants the next', 'A12 B23 C1 -A', 'BC'],
  ['a later turn does not overtake a waiting one', 'A1 B12 C2', 'A'],
  ['a turn that gives up unblocks those behind it', 'A1 B12 C2 -B', 'AC'],
  ['brief turns go first, together', 'A1 B1 c1 d1 -A', 'cd'],
  ['the next transaction follows the last brief turn', 'A1 B1 c1 d1 -A -c -d', 'B'],
  ['a brief turn waits only for the holder', 'A1 B12 c2', 'Ac'],
  ['keys with one hash are one key', 'A11 B1 -A', 'B'],
  ['a second release does nothing', 'A1 B1 C1 -A -A', 'B'],
])
  t.test(title!, async (t) => {
    const table = new TurnTable();
    const turns = new Map<string, Turn>();
    for (const [name, ...rest] of script!.split(' ')) {
      if (name === '-') table.release(turns.get(rest[0]!)!);
      else turns.set(name!, table.request(rest.map(Number), name === name!.toLowerCase()));
    }
    t.equal([...turns.keys()].filter((name) => turns.get(name)!.state === 'granted').join(''), expected);
    for (const turn of turns.values()) table.release(turn);
    t.equal(table.size, 0);
  });
