/** A collection that exceeds a frame goes from a real Redis to a real node, to a file, and back. */
import t from 'tap';
import { startNode } from '../../../cli/embed.ts';
import { RespClient } from '../../clients/resp-client.ts';
import { testWith } from '../../clients/tools.ts';
import { kvcli, scratchDirectory, send, sourceWith, wordsOf } from '../migration/rig.ts';

const MEMBERS = 9000;
const member = (i: number) => `${i}`.padEnd(1000, '.');

await testWith(t, ['redis-server'], 'a sorted set of 18 MB', async (t) => {
  const pairs = Array.from({ length: MEMBERS }, (_, i) => [-i / 4, member(i)]);
  const source = await sourceWith(t, [
    ['SELECT', 1],
    ['ZADD', 'z', ...pairs.flat()],
    ['EXPIRE', 'z', 3600],
  ]);
  const node = await startNode();
  t.teardown(() => node.close());
  const migrate = async (...options: string[]) => {
    const { exitCode, json } = await kvcli(node.address, [
      'import',
      `redis://${source}`,
      '--json',
      ...options,
    ]);
    return [exitCode, ...json().failures.map(({ message }) => message)].join(' ');
  };
  const ask = async (...command: (string | number)[]) =>
    wordsOf((await send(node.address, [['SELECT', 1], command]))[1]);

  await t.test('is copied, exported in parts, imported and verified', async (t) => {
    t.equal(await migrate(), '0');
    t.strictSame(await ask('ZRANGE', 'z', -3, -3, 'WITHSCORES'), [member(2), '-0.5']);
    const file = `${await scratchDirectory(t)}/all.jsonl`;
    t.matchStrict((await kvcli(node.address, ['export', file])).text, /^exported 1 record,/);
    await ask('ZINCRBY', 'z', 1, member(999));
    t.matchStrict(await migrate('--verify'), /^1 the contents differ/);
    const { stored, lines } = (await kvcli(node.address, ['import', file, '--json'])).json();
    t.strictSame([stored, Number(lines) > 1], [1, true]);
    t.equal(await migrate('--verify', '--ttl-tolerance', '60s'), '0');
    const watched = await kvcli(node.address, ['--db', '1', '--json', 'watch', 'z', '--limit', '1']);
    t.hasStrict(watched.json(), { type: 'zset', isTooLarge: true });
  });

  await t.test(
    'is copied while it changes only if the source has the memory, as the dry run predicts',
    async (t) => {
      const writer = await RespClient.open(t, source);
      await writer.command('SELECT', 1);
      let isWriting = true;
      const writes = (async () => {
        while (isWriting) await writer.command('ZINCRBY', 'z', 1, 'busy');
      })();
      await send(source, [['CONFIG', 'SET', 'maxmemory', '40mb']]);
      const withoutMemory = [await migrate('--dry-run'), await migrate(), ...(await ask('ZCARD', 'z'))];
      await send(source, [['CONFIG', 'SET', 'maxmemory', 0]]);
      const withMemory = [await migrate('--dry-run'), await migrate(), ...(await ask('ZCARD', 'z'))];
      isWriting = false;
      await writes;
      const busy = '2 it changed during each of 3 attempts to read it; stop its writers, or use --follow';
      t.strictSame(withoutMemory, [busy, busy, `${MEMBERS}`]);
      t.strictSame(withMemory, ['0', '0', `${MEMBERS + 1}`]);
      await send(source, [['ACL', 'SETUSER', 'default', '-watch']]);
      t.matchStrict(await migrate(), /^2 a zset of this size needs WATCH/);
      t.strictSame(await ask('ZCARD', 'z'), [`${MEMBERS + 1}`]);
    },
  );
});
