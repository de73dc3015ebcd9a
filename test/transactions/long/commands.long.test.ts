/** Every command on keys, and whatever else a script can call, has the same reply and effect on the worker as on the event loop. */
import t from 'tap';
import { BY_NAME, HARMLESS, nameOf, WRITES } from '../../gateway/redis/every-command.ts';
import { creatingLines } from '../../support/collection-examples.ts';
import { VirtualWorker } from '../../support/virtual-worker.ts';
import { longRig, type Words } from './rig.ts';

type Rig = Awaited<ReturnType<typeof longRig>>;

const RANDOM = /^(hrandfield|[sz]randmember|randomkey|time)/;
const CALL = "redis.call('set', 'mark', 1) return redis.pcall(unpack(ARGV))";
const READS = {
  hash: 'HGETALL k',
  set: 'SMEMBERS k',
  geo: 'ZRANGE k 0 -1 WITHSCORES',
  'sorted-set': 'ZRANGE k 0 -1 WITHSCORES',
  list: 'LRANGE k 0 -1',
  stream: 'XLEN k',
} as Record<string, string>;

const onLoop = await longRig(['a'], { workLimits: { loopSteps: 4_000_000 } });
const onWorker = await longRig(['a']);

async function outcomeOf({ pipeline }: Rig, group: string, commands: readonly Words[]): Promise<string[]> {
  const creating = (key: string) => (creatingLines(key) as Record<string, string>)[group] ?? `set ${key} 1`;
  const setUp = ['del k', 'del other', 'del new', creating('k'), creating('other')];
  const reads = ['k', 'other', 'new'].map((key) => (READS[group] ?? 'GET k').replace('k', key));
  await pipeline(setUp.map((line) => line.split(' ')));
  // The clusters differ in their times.
  return (await pipeline([...commands, ...reads.map((line) => line.split(' '))])).map((reply) =>
    reply.replace(/\d{13}/g, 'time'),
  );
}

for (const [name, wrap] of Object.entries({
  MULTI: (words: Words) => [['MULTI'], ['SET', 'mark', '1'], words, ['EXEC']],
  'a script': (words: Words) => [['EVAL', CALL, '0', ...words]],
}))
  t.test(`in ${name}`, async (t) => {
    const runs = t.capture(VirtualWorker.prototype, 'run', VirtualWorker.prototype.run);
    const problems: string[] = [];
    for (const line of [...HARMLESS, ...WRITES]) {
      const { keys, runsInScripts, group } = BY_NAME.get(nameOf(line))!;
      if (keys === undefined ? !runsInScripts || name === 'MULTI' : /^(watch|quoral)/.test(line)) continue;
      const commands = wrap(line.split(' '));
      const [expected, found] = [
        await outcomeOf(onLoop, group, commands),
        await outcomeOf(onWorker, group, commands),
      ];
      const shapeOf = (replies: string[]) =>
        RANDOM.test(line) ? replies.join().replace(/"\w+"/g, '') : replies.join();
      if (runs().length === 0) problems.push(`${line}: stayed on the event loop`);
      if (shapeOf(found) !== shapeOf(expected)) problems.push(`${line}: ${found} instead of ${expected}`);
    }
    t.strictSame(problems, []);
  });
