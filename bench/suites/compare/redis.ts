/** `npm run bench -- compare redis`: the same load on Quoral and on Redis. See {@link redisHelp}. */
import { type CommandHost, type CommandReport, withCluster } from '../../harness/suite.js';
import { parseRedisOptions, redisHelp } from '../../redis/options.js';
import { formatRedisComparison } from '../../redis/report.js';
import { REDIS_COMPARISON_FORMAT, type RedisComparison } from '../../redis/result.js';
import { FloorGroup } from '../../servers/baseline-group.js';
import { REDIS, REPLICAS, startRedis } from '../../servers/redis-group.js';
import { withServerGroup } from '../../servers/server-group.js';
import { programVersion } from '../../servers/server-process.js';
import { Contest } from './contest.js';
import { redisContestant } from './contestants.js';
import { isComplete } from './result.js';

const NODES = REPLICAS + 1;
/** With the primary this makes two copies of three, as in a Quoral write quorum. */
const REPLICAS_AWAITED = 1;

export async function compareWithRedis(args: readonly string[], host: CommandHost): Promise<CommandReport> {
  const { help, settings, loads, withFloor, dataParent, json } = parseRedisOptions(args);
  if (help) return { text: redisHelp(), isComplete: true };
  const { shell } = host;
  const redisVersion = programVersion(REDIS);
  shell.say(`starting Redis ${redisVersion} with ${REPLICAS} replicas`);
  return withServerGroup(REDIS, dataParent, host, async (redis) => {
    const primary = await startRedis(redis);
    shell.say(`starting ${NODES} nodes`);
    const options = { size: NODES, fsync: 'everysec', storage: 'log', dataParent } as const;
    return withCluster(options, host, async (cluster) => {
      const floor = withFloor ? new FloorGroup() : undefined;
      try {
        await floor?.start(NODES, settings.valueBytes);
        const contestants = {
          quoral: redisContestant(cluster, 0, settings, shell),
          redis: redisContestant(
            { addresses: [primary], pids: redis.pids },
            REPLICAS_AWAITED,
            settings,
            shell,
          ),
          floor: floor && redisContestant(floor, 0, settings, shell),
        };
        const result: RedisComparison = {
          format: REDIS_COMPARISON_FORMAT,
          command: 'compare redis',
          environment: host.environment(),
          settings,
          redisVersion,
          loads: await new Contest('redis', contestants, settings, shell).run(loads),
        };
        const allRunning = cluster.problem === undefined && redis.problem === undefined;
        const text = formatRedisComparison(result);
        return { text, result, json, isComplete: allRunning && isComplete(result.loads) };
      } finally {
        floor?.stop();
      }
    });
  });
}
