import t from 'tap';
import { faultsSuite } from '../../bench/suites/faults/suite.js';
import { helpOf, valuesOf } from './suites.js';

t.test('without options: five nodes, 100,000 keys, half gets', async (t) => {
  const settings = valuesOf(faultsSuite);
  t.matchStrict(settings, { nodes: 5, keys: 100_000, getShare: 0.5, durationS: 15, fsync: 'everysec' });
});

t.test('every option is parsed', async (t) => {
  const args = '--nodes 3 --keys 10 --rate 7.5 --gets 95 --duration 4 --value-size 8 --fsync always --seed 2';
  const options = valuesOf(faultsSuite, `${args} --data /somewhere`);
  t.strictSame(options, {
    nodes: 3,
    keys: 10,
    rate: 7.5,
    getShare: 0.95,
    durationS: 4,
    valueBytes: 8,
    fsync: 'always',
    seed: 2,
    dataParent: '/somewhere',
  });
});

t.test('invalid options are rejected with their valid range', async (t) => {
  const wrong: [args: string[], message: RegExp][] = [
    [['--nodes', '2'], /--nodes must be an integer from 3 to 20, not "2"/],
    [['--duration', '61'], /--duration must be a number from 3 to 60, not "61"/],
    [['--gets', '-1'], /--gets/],
    [['--rate', '0'], /--rate/],
    [['--fsync', 'often'], /--fsync must be one of always, everysec, never/],
    [['--workload', 'a'], /workload/],
  ];
  for (const [args, message] of wrong) {
    t.throws(() => valuesOf(faultsSuite, args), { code: 'BAD_REQUEST', message }, args.join(' '));
  }
});

t.test('the help names every option', async (t) => {
  const help = await helpOf(faultsSuite);
  for (const name of ['nodes', 'rate', 'gets', 'keys', 'duration', 'json']) t.matchStrict(help, `--${name} `);
});
