/** Streams go from a real Redis to a real node, and through exports and backups, with their groups. */
import t from 'tap';
import { startNode } from '../../../cli/embed.ts';
import { RespClient } from '../../clients/resp-client.ts';
import { testWith } from '../../clients/tools.ts';
import { type Command, differingKeys, dump, kvcli, scratchDirectory, send, sourceWith } from './rig.ts';

const BINARY = Buffer.from([0xff, 0]);

/** The entries after the 400th have 100 KB each. */
function streamOf(key: string, size: number): Command[] {
  return [
    [
      'EVAL',
      `for i = 1, ${size} do redis.call('XADD', KEYS[1], i, 'a', string.rep('x', i > 400 and 100000 or 1), 'a', i) end`,
      1,
      key,
    ],
    ['XGROUP', 'CREATE', key, 'late', '$'],
    ['XGROUP', 'CREATECONSUMER', key, 'late', 'idle'],
    ...['g', BINARY].flatMap((group) => [
      ['XGROUP', 'CREATE', key, group, 0],
      ...['first', 'c'].map((name) => [
        'XREADGROUP',
        'GROUP',
        group,
        name,
        'COUNT',
        size / 4,
        'STREAMS',
        key,
        '>',
      ]),
    ]),
    ['XCLAIM', key, 'g', 'c', 0, 3, size / 2, 'TIME', 12_345, 'RETRYCOUNT', 7],
    ['XDEL', key, 2, size],
    ['EXPIRE', key, 3600],
  ];
}

await testWith(t, ['redis-server'], 'streams of any size', async (t) => {
  const source = await sourceWith(t, [
    ['XADD', 'empty', 'MAXLEN', 0, '7-7', 'a', 1],
    ['XGROUP', 'CREATE', 'new', 'g', '$', 'MKSTREAM'],
    ['XADD', 'last', `${2n ** 64n - 1n}-${2n ** 64n - 1n}`, BINARY, ''],
    ...streamOf('small', 12),
    ['SELECT', 1],
    ...streamOf('large', 580),
  ]);
  const node = await startNode();
  t.teardown(() => node.close());
  const [original, directory] = [await dump(source), await scratchDirectory(t)];
  const run = (...args: string[]) => kvcli(node.address, args);
  const differences = async () => differingKeys(original, await dump(node.address));
  const problems = async (database: number, options: readonly string[] = [], world = {}) => {
    const { json } = await kvcli(
      node.address,
      ['import', `redis://${source}/${database}`, '--json', ...options],
      world,
    );
    return [json().stopped ?? [], json().failures.map(({ key, message }) => `${key}: ${message}`)]
      .flat()
      .join('\n');
  };
  const verify = (database: number) => problems(database, ['--verify', '--ttl-tolerance', '60s']);

  await t.test('are copied exactly', async (t) => {
    t.matchStrict(
      (await run('import', `redis://${source}`)).text,
      /^stored 5 keys \(stream 5\).*none failed/,
    );
    t.strictSame(await differences(), []);
  });

  for (const [save, load] of [
    ['export', 'import'],
    ['backup', 'restore'],
  ] as const)
    await t.test(`survive ${save} and ${load}`, async (t) => {
      await run(save, `${directory}/${save}`);
      await send(node.address, [['FLUSHALL']]);
      const { exitCode, notes } = await run(load, `${directory}/${save}`);
      t.strictSame([exitCode, await differences()], [0, []], notes);
    });

  await t.test('--verify compares everything but the time when a consumer was seen', async (t) => {
    await send(source, [['XREADGROUP', 'GROUP', 'late', 'idle', 'STREAMS', 'small', 0]]);
    t.strictSame([await verify(0), await verify(1)], ['', '']);
    for (const line of [
      'XSETID small 99',
      'XGROUP CREATE small \u00ff 0',
      'XGROUP SETID small late 1',
      'XGROUP CREATECONSUMER small late z',
      'XACK small g 1',
      'XCLAIM small g first 0 1',
    ]) {
      await send(node.address, [line.split(' ')]);
      t.matchStrict(await verify(0), /^small: the contents differ.*$/, line);
      await problems(0);
    }
  });

  await t.test('a name that is too long fails only its key', async (t) => {
    await send(source, [['XGROUP', 'CREATE', 'new', 'g'.repeat(2000), 0]]);
    t.matchStrict(await problems(0), /^new: the name of a group .*$/);
  });

  await t.test(
    'a large one with deliveries, which WATCH misses, is read whole if the source has the memory',
    async (t) => {
      const consumer = await RespClient.open(t, source);
      await consumer.command('SELECT', 1);
      let isReading = true;
      const reads = (async () => {
        while (isReading)
          await consumer.command('XREADGROUP', 'GROUP', 'g', 'first', 'COUNT', 1, 'STREAMS', 'large', 0);
      })();
      const withMemory = await problems(1);
      await send(source, [['CONFIG', 'SET', 'maxmemory', '60mb']]);
      const without = [await problems(1, ['--dry-run']), await problems(1)];
      isReading = false;
      await reads;
      const busy =
        'large: it changed during each of 3 attempts to read it; stop its writers, or use --follow';
      t.strictSame([withMemory, ...without], ['', busy, busy]);
    },
  );
});
