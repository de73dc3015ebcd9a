/** What follows from a command's entry: its arity, the positions of its keys, and the level at which it is forwarded. */
import t from 'tap';
import { type KeyPositions, parseSyntax } from '../../src/ops/syntax.ts';

t.test('the arity and the keys follow from the syntax', async (t) => {
  const cases: [syntax: string, arity: number, keys?: KeyPositions][] = [
    ['', 1],
    ['[username] password', -2],
    ['<A a | B b>', 3],
    ['<A | B b>', -2],
    ['key <R r:integer>', 4, { first: 1, last: 1, step: 1 }],
    ['source other:key [REPLACE]', -3, { first: 1, last: 2, step: 1 }],
    ['key value [key value ...]', -3, { first: 1, last: -1, step: 2 }],
    ['AND|OR destination key [key ...]', -4, { first: 2, last: -1, step: 1 }],
    ['key [key ...] timeout', -3, { first: 1, last: -2, step: 1 }],
    ['script numkeys [key ...] [arg ...]', -3, { first: 3, last: -1, step: 1, countAt: 2 }],
    ['destination numkeys key [key ...] MIN|MAX', -5, { first: 1, last: -1, step: 1, countAt: 2 }],
    ['destination [key ...]', -2, { first: 1, last: -1, step: 1 }],
    [
      'key a [BY b c] [STORE key]',
      -3,
      {
        first: 1,
        last: 1,
        step: 1,
        destination: {
          from: 3,
          keywords: ['STORE'],
          lengths: new Map([
            ['BY', 3],
            ['STORE', 2],
          ]),
        },
      },
    ],
  ];
  for (const [syntax, arity, keys] of cases) {
    const parsed = parseSyntax(syntax);
    t.strictSame([parsed.arity, parsed.keys], [arity, keys], syntax);
  }
});

t.test('a malformed syntax is rejected, and so is one whose keys have no known positions', async (t) => {
  const malformed = ['[a', 'a]', '[a>', 'a | b', 'a ...', 'a:float', 'a...'];
  const unplaced = [
    '[NX] key',
    'key a key',
    'key [key ...] [STORE destination]',
    '[STORE destination]',
    'key [key ...] [timeout]',
    '<a key ...>',
  ];
  for (const syntax of [...malformed, ...unplaced]) t.throws(() => parseSyntax(syntax), /a syntax/, syntax);
});
