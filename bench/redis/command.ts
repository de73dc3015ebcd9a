/** `npm run bench -- compare redis`: the same load on our nodes and on Redis, in turns. See {@link comparisonHelp}. */
import { Cluster } from '../cluster.js';
import type { CommandHost, CommandReport } from '../command.js';
import { FloorGroup } from './floor-group.js';
import { comparisonHelp, parseComparisonOptions } from './options.js';
import { REPLICAS, RedisGroup } from './redis-group.js';
import { formatRedisComparison } from './report.js';
import { isComplete, REDIS_COMPARISON_FORMAT, type RedisComparison } from './result.js';
import { redisVersion } from './server-process.js';
import { Contest } from './turns.js';

const NODES = REPLICAS + 1;
/** With the primary these are two of three copies, as many as a write of ours waits for. */
const REPLICAS_AWAITED = 1;

export async function compareWithRedis(args: readonly string[], host: CommandHost): Promise<CommandReport> {
  const { help, settings, withFloor, dataParent, json } = parseComparisonOptions(args);
  if (help) return { text: comparisonHelp(), isComplete: true };
  const { shell } = host;
  const version = redisVersion();
  shell.say(`starting Redis ${version} with ${REPLICAS} replicas`);
  const redis = await RedisGroup.start(dataParent, shell, (created) => host.track(created));
  try {
    shell.say(`starting ${NODES} nodes`);
    const options = { size: NODES, fsync: 'everysec', storage: 'log', dataParent } as const;
    const cluster = await Cluster.start(options, shell, (created) => host.track(created));
    const floor = withFloor ? new FloorGroup() : undefined;
    try {
      const contestants = {
        quoral: { addresses: cluster.addresses, pids: cluster.pids, replicasAwaited: 0 },
        redis: { addresses: [redis.primary], pids: redis.pids, replicasAwaited: REPLICAS_AWAITED },
        floor: await floor?.start(NODES, settings.valueBytes, shell),
      };
      const contest = new Contest(contestants, settings, shell);
      shell.say(`writing ${settings.keys} keys to both`);
      await contest.load('quoral');
      await contest.load('redis');
      const result: RedisComparison = {
        format: REDIS_COMPARISON_FORMAT,
        command: 'compare redis',
        environment: host.environment(),
        settings,
        redisVersion: version,
        loads: await contest.run(),
      };
      const allRun = cluster.problem === undefined && redis.problem === undefined;
      const text = formatRedisComparison(result);
      return { text, result, json, isComplete: allRun && isComplete(result.loads) };
    } finally {
      floor?.stop();
      if (cluster.problem !== undefined) shell.say(cluster.problem);
      await cluster.stop();
    }
  } finally {
    if (redis.problem !== undefined) shell.say(redis.problem);
    await redis.stop();
  }
}
