/** The password in the URL of a source stays secret, also if the URL is mistyped. */
import t from 'tap';
import { mayHoldSecret } from '../../../cli/secret-words.ts';
import { fileError } from '../../../cli/system-error.ts';
import { parseRedisUrl } from '../../../cli/transfer/redis/url.ts';

t.test('it stays out of the history and the process list', async (t) => {
  for (const url of ['redis://:my pass@host', 'redis://host?password=pw', 'rediss://:pw', 'valkey:/:pw@host'])
    t.ok(mayHoldSecret(['import', url]), url);
});

t.test('a URL that is taken for a file name is shown without it', async (t) => {
  const { message } = fileError('read', 'redsi://:pw@host', Object.assign(new Error(), { code: 'ENOENT' }));
  t.equal(message, 'cannot read redsi://***@host: no such file or directory');
});

t.test('no part of it is taken for the host', async (t) => {
  t.throws(() => parseRedisUrl('redis://host:6379?password=p@ss'), /the password must come before the host/);
});
