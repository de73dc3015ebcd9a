/** When the answers of a key's replicas grant it, and whose confirmations then count. */
import t from 'tap';
import { KeyGrants } from '../../../src/replication/groups/key-grants.ts';
import { ABSTAINS, HELD, UNLOGGED, VOTES } from '../../../src/wire/group-messages.ts';

/** A digit is a hold with that version, which `n` marks as non-voting and `u` as not logged. `-` is silence. */
function grantsOf(answers: string): KeyGrants {
  const grants = new KeyGrants();
  grants.reset(answers.split(' ').length);
  for (const [i, answer] of answers.split(' ').entries()) {
    const held = HELD | (answer.endsWith('n') ? 0 : VOTES) | (answer.endsWith('u') ? UNLOGGED : 0);
    if (answer === 'refused' || answer === 'abstains')
      grants.onAnswer(i, answer === 'refused' ? 0 : ABSTAINS, 0, 0);
    else if (answer !== '-') grants.onAnswer(i, held, Number(answer[0]), 0);
  }
  return grants;
}

const CASES: readonly (readonly [answers: string, write: boolean, read: boolean])[] = [
  ['1', true, true],
  ['1 1', true, true],
  ['1 -', false, false],
  ['0 0 0', true, true],
  ['1 1 refused', false, false],
  ['1 1 -', true, true],
  ['1 1 abstains', true, true],
  ['1 refused -', false, false],
  ['1 2 2', true, true],
  ['1 1 2', true, false],
  ['1 2 -', true, false],
  ['1 1 0n', true, true],
  ['1 0 1n', true, false],
  ['1 1n 1n', false, false],
  ['1 1 1 1 refused', true, true],
  ['1 1 1 refused refused', false, false],
  ['1 1 1 refused -', true, true],
];

for (const [answers, write, read] of CASES)
  t.strictSame(
    [false, true].map((readsState) => grantsOf(answers).isGranted(readsState)),
    [write, read],
    answers,
  );

t.equal(grantsOf('2 2 1').witnesses(), 0b111, 'any voter can confirm that it has held a logged state');
t.equal(grantsOf('2u 2 1').witnesses(), 0b011, 'only those that have it can confirm one that was not logged');
t.equal(grantsOf('1 1n 1').witnesses(), 0b101);

const lost = grantsOf('1 1 refused');
lost.forget(1);
t.equal(lost.isGranted(false), false, 'the hold of a failed replica no longer counts');
