import { test } from 'tap';
import { forwardedArguments } from '../../cli/dev/node-flags.ts';

test('values and switches are passed on, but the parent directory is not', async (t) => {
  const args = forwardedArguments(
    { data: 'parent', maxMemory: '256MiB', tlsOptional: true, secure: true },
    {},
  );
  t.strictSame(args, ['--tls-optional', '--max-memory', '256MiB']);
});

test('flags are validated together with the variables that the nodes inherit', async (t) => {
  t.throws(() => forwardedArguments({ readQuorum: '4' }, {}), /more than the 3 replicas/);
  const env = { QUORAL_REPLICAS: '5', QUORAL_LISTEN: 'not inherited' };
  t.strictSame(forwardedArguments({ readQuorum: '4' }, env), ['--read-quorum', '4']);
});
