import t from 'tap';
import { healingSuite } from '../../bench/suites/healing/suite.js';
import { helpOf, valuesOf } from './suites.js';

const settings = (args: string) => valuesOf(healingSuite, args);

t.test('without options: a million keys, of which 1 % will differ', async (t) => {
  t.matchStrict(settings(''), { keys: 1_000_000, hints: 100_000, differing: 10_000, valueBytes: 100 });
});

t.test('at least one key differs, and hints never exceed the keys', async (t) => {
  t.equal(settings('--keys 2000 --differ 2.5').differing, 50);
  t.equal(settings('--keys 2000 --differ 0').differing, 1);
  t.equal(settings('--keys 2000').hints, 2000);
  t.equal(settings('--hints 5').hints, 5);
});

t.test('invalid options are rejected with their valid range', async (t) => {
  t.throws(() => settings('--differ 101'), {
    code: 'BAD_REQUEST',
    message: /--differ must be a number from 0 to 100/,
  });
  t.throws(() => settings('--keys 1'), { code: 'BAD_REQUEST', message: /--keys/ });
  t.throws(() => settings('--rate 1'), { code: 'BAD_REQUEST' });
});

t.test('the help names every option', async (t) => {
  const help = await helpOf(healingSuite);
  for (const name of ['keys', 'hints', 'differ', 'quiet', 'json']) t.matchStrict(help, `--${name} `);
});
