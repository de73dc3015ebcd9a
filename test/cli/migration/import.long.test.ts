/** A real Redis with thousands of mixed keys in two databases is imported by kvcli into a real node, and compared. */

import t from 'tap';
import { testWith } from '../../clients/tools.ts';
import { Program } from '../../process/program.ts';
import { inFull } from '../../support/long.ts';
import { RealCluster } from '../../support/real-cluster.ts';
import { type Command, differingKeys, dump, send, startSource } from './rig.ts';

const KEYS = inFull(50_000, 5000);
const BATCH_KEYS = 2500;

/** Half of the keys are strings. Some keys and elements are binary, a third expire, and a few collections are long. */
function commandsFor(i: number): Command[] {
  const bytes = (text: string) => Buffer.from(i % 7 === 0 ? `\xff\0${text}` : text, 'latin1');
  const key = bytes(`key:${i}`);
  const elements = Array.from({ length: i % 1009 === 0 ? 2000 : 1 + (i % 5) }, (_, n) =>
    bytes(`${i * n}:${n}`),
  );
  const writes: Command[] = [
    ['HSET', key, ...elements.flatMap((field, n) => [field, n])],
    ['SADD', key, ...elements],
    ['ZADD', key, ...elements.flatMap((member, n) => [(i - 100 * n) / 3, member])],
    ['RPUSH', key, ...elements],
  ];
  const write = writes[i % 8] ?? ['SET', key, bytes('v'.repeat(i % 200))];
  return i % 3 === 0 ? [write, ['EXPIRE', key, 3600 + i]] : [write];
}

await testWith(
  t,
  ['redis-server'],
  `${KEYS} keys are copied, and --verify finds a planted difference`,
  async (t) => {
    const [source, cluster] = await Promise.all([startSource(t), RealCluster.start(t, 1)]);
    for (let from = 0; from < KEYS; from += BATCH_KEYS) {
      const commands = Array.from({ length: BATCH_KEYS }, (_, n) => commandsFor(from + n)).flat();
      await send(source, [['SELECT', (from / BATCH_KEYS) % 2], ...commands]);
    }
    const node = cluster.addresses[0]!;
    const kvcli = async (...args: string[]) => {
      const program = new Program('kvcli', ['-h', node, 'import', `redis://${source}`, '--json', ...args]);
      t.teardown(() => program.kill('SIGKILL'));
      const { code } = await program.exited;
      if (program.stdout.length === 0) throw new Error(program.stderr);
      const { stored, matching, failures, elapsedMs } = JSON.parse(program.stdout.toString());
      t.comment(`import ${args.join(' ')}: ${elapsedMs} ms`);
      return { code, passed: stored ?? matching, failures };
    };
    t.strictSame(await kvcli(), { code: 0, passed: KEYS, failures: [] });

    const [original, copy] = await Promise.all([dump(source, [0, 1]), dump(node, [0, 1])]);
    t.strictSame([copy.contents.size, copy.expiries.size], [KEYS, Math.ceil(KEYS / 3)]);
    t.strictSame(differingKeys(original, copy).slice(0, 10), []);

    await send(node, [
      ['SELECT', 1],
      ['LSET', 'key:2507', 0, 'planted'],
    ]);
    const message = 'the contents differ: 3 elements in the source, 3 elements in the cluster';
    t.strictSame(await kvcli('--verify', '--ttl-tolerance', '30s'), {
      code: 1,
      passed: KEYS - 1,
      failures: [{ db: 1, key: 'key:2507', reason: 'other-value', message }],
    });
  },
);
