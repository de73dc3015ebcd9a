/** The check of pipelines accepts what each remainder allows, and names the weakest rule that a history breaks. */
import t from 'tap';
import type { Access, Transaction } from '../transaction-history.ts';
import { findDisorder, type Remainder } from './check.ts';

const ACCESSES: Record<string, (key: string, value: string) => Access> = {
  '=': (key, value) => ({ kind: 'write', key, value }),
  ':': (key, value) => ({ kind: 'read', key, value }),
  '~': (key, value) => ({ kind: 'exists', key, isPresent: value === 'yes' }),
};

/**
 * @param text commands between `; `, each a list of accesses: `a=1` writes, `a:1` reads, and `a~yes` finds the key. A command that
 * ends in ` ?` is indeterminate, and one that ends in ` !` has failed.
 */
function commandsOf(text: string, calledAt: number, returnedAt: number): Transaction[] {
  return text.split('; ').map((command) => ({
    accesses: [...command.matchAll(/(\w+)([=:~])(\w*)/g)].map(([, key, sign, value]) =>
      ACCESSES[sign!]!(key!, value!),
    ),
    outcome: command.endsWith('?') ? 'unknown' : command.endsWith('!') ? 'failed' : 'ok',
    calledAt,
    returnedAt,
  }));
}

const OK = 'ok';
const KEY = 'a key is not linearizable';
const ATOMIC = 'a command on several keys is not atomic';
const ORDER = 'acknowledged commands are out of order';
const PREFIX = 'what remains of a pipeline is no prefix';
const LOST = 'a closed connection has lost commands';
const BEHIND = 'a command ran behind an unknown outcome';

/** A writer's pipeline, a concurrent one, the reads at the end, and the verdicts for the remainders `any`, `prefix` and `all`. */
const ROWS: readonly [writer: string, concurrent: string, last: string, ...verdicts: string[]][] = [
  ['a=1; b=1', 'b:1; a:1', 'a:1; b:1', OK, OK, OK],
  ['a=1; b=1', 'a:; b:1', 'a:1; b:1', OK, OK, OK],
  ['a=1; b=1', 'b:1; a:', 'a:1; b:1', ORDER, ORDER, ORDER],
  ['a=1; b=1', 'b=2; a:', 'a:1; b:2', ORDER, ORDER, ORDER],
  ['a=1; b=1', 'b=2; a:', 'a:1; b:1', OK, OK, OK],
  ['a=1; b:', 'b=1; a:', 'a:1; b:1', ORDER, ORDER, ORDER],
  ['a=1; a=2', 'a:2', 'a:1', ORDER, ORDER, ORDER],
  ['a=1', 'a:1', 'a:', KEY, KEY, KEY],
  ['a=1 !; b=1', 'b:1', 'a:1', KEY, KEY, KEY],
  ['a=1 !; b=1', 'b:1', 'a:; b:1', OK, OK, OK],
  ['a=1 b=1', 'a=2 b=2', 'a:1; b:2', ATOMIC, ATOMIC, ATOMIC],
  ['a=1 b=1', 'a: b:1', 'a:1', ATOMIC, ATOMIC, ATOMIC],
  ['a=1 b=1 ?', 'a:', 'a:1 b:', ATOMIC, ATOMIC, ATOMIC],
  ['a=1 ?; b=1 ?', 'a:', 'a:1; b:1', OK, OK, OK],
  ['a=1 ?; b=1 ?', 'a:', 'a:1; b:', OK, OK, LOST],
  ['a=1 ?; b=1 ?', 'a:', 'a:; b:1', OK, PREFIX, PREFIX],
  ['a=1 ?; b=1 ?', 'b:1; a:', 'a:1; b:1', OK, PREFIX, PREFIX],
  ['a=1; b=1 ?', 'b:1; a:', 'a:1; b:1', OK, PREFIX, PREFIX],
  ['a=1 ?; a=2 ?; b=1 ?', 'a:', 'a:1; b:1', OK, PREFIX, PREFIX],
  ['a=1 ?; b=1 ?', 'a=2', 'a:2; b:1', OK, OK, OK],
  ['a~no a=1 ?; b=1 ?', 'a=2', 'a:2; b:1', OK, OK, OK],
  ['a=2; a~no a=1 ?; b=1 ?', 'a:', 'a:2; b:1', OK, OK, OK],
  ['a~no a=1 ?; b=1 ?', 'a:', 'a:; b:1', OK, PREFIX, PREFIX],
  ['a=1 ?; b=1', 'a:', 'a:1; b:1', BEHIND, BEHIND, BEHIND],
];

function verdictOf(
  writer: string,
  concurrent: string,
  last: string,
  remainder: Remainder,
  hasExactDeletes = true,
) {
  const pipelines = [
    { commands: commandsOf(writer, 0, 10), remainder },
    { commands: commandsOf(concurrent, 0, 10), remainder },
    // Twice, because an indeterminate write may take effect between two reads.
    { commands: commandsOf(`${last}; ${last}`, 20, 30), remainder: 'any' as const },
  ];
  return findDisorder({ pipelines, others: [], hasExactDeletes, endedAt: 15 })?.split(':')[0] ?? OK;
}

t.test('each history gets the verdict of its remainder', async (t) => {
  for (const [writer, concurrent, last, ...verdicts] of ROWS) {
    const found = (['any', 'prefix', 'all'] as const).map((each) =>
      verdictOf(writer, concurrent, last, each),
    );
    t.strictSame(found, verdicts, `${writer} | ${concurrent} | ${last}`);
  }
});

t.test('under failures, DEL may count a key that was absent, but not miss one', async (t) => {
  t.equal(verdictOf('a~yes a=', 'a:', 'a:', 'prefix', true), KEY);
  t.equal(verdictOf('a~yes a=', 'a:', 'a:', 'prefix', false), OK);
  t.equal(verdictOf('a=1; a~no a=', 'a:', 'a:', 'prefix', false), KEY);
});
