/**
 * `npm run applications -- [--redis] [NAME ...]`: runs real applications against three nodes, or against Redis, which shows that the
 * checks are right. Each application gets fresh servers, so that none depends on a setting that another has changed.
 */
import t from 'tap';
import { type ClusterProgram, checkClusterClients } from '../clients/failover/cluster-scenario.ts';
import { startRedis } from '../clients/servers.ts';
import { isInstalled, type ToolName } from '../clients/tools.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { install } from './install.ts';
import { readChecks } from './report.ts';
import { GO, JAVA, NODE, PHP, PYTHON, RUBY, type Toolchain } from './toolchains.ts';

const RUN_MS_MAX = 900_000;

/** By the name of the folder that holds the program and its pinned versions. */
const APPLICATIONS = new Map<string, Toolchain>([
  ['spring-session', JAVA],
  ['redisson', JAVA],
  ['jedis', JAVA],
  ['cacheops', PYTHON],
  ['channels', PYTHON],
  ['redis-py', PYTHON],
  ['bull', NODE],
  ['rueidis', GO],
  ['centrifuge', GO],
  ['symfony', PHP],
  ['rails', RUBY],
]);

/** These programs run together, as `cluster-mode`, and only against Quoral. */
const CLUSTER_PROGRAMS = [
  { name: 'cluster-java', toolchain: JAVA, clients: ['jedis', 'lettuce'] },
  { name: 'cluster-go', toolchain: GO, clients: ['go-redis', 'go-universal'] },
  { name: 'cluster-python', toolchain: PYTHON, clients: ['redis-py', 'glide'] },
];

/** The options that the manual asks for. */
const NODE_OPTIONS = new Map(['jedis', 'redis-py'].map((name) => [name, ['--redis-hello-server', 'redis']]));

const words = process.argv.slice(2);
const isAgainstRedis = words.includes('--redis');
const names = words.filter((word) => word !== '--redis');
const known = [...APPLICATIONS.keys(), ...(isAgainstRedis ? [] : ['cluster-mode'])];
if (names.some((name) => !known.includes(name))) {
  console.error(`usage: npm run applications -- [--redis] [${known.join(' | ')} ...]`);
  process.exit(2);
}

// Each step has its own time limit.
t.setTimeout(0);
for (const [name, toolchain] of APPLICATIONS) {
  if (names.length > 0 && !names.includes(name)) continue;
  t.test(name, { timeout: 0 }, async (t) => {
    requireTools(name, isAgainstRedis ? [...toolchain.tools, 'redis-server'] : toolchain.tools);
    const folder = await install(t, name, toolchain);
    const { addresses } = await (isAgainstRedis
      ? startRedis(t)
      : RealCluster.start(t, 3, NODE_OPTIONS.get(name)));
    const program = toolchain.start(t, folder, [addresses[0]!, addresses.at(-1)!]);
    // A program that hangs is ended, and its earlier checks are still reported.
    await program.result(RUN_MS_MAX).catch(() => program.end());
    for (const { name, failure } of readChecks(program.stdout, await program.exited))
      t.ok(failure === undefined, name, { failure, at: null, stack: '' });
    if (!t.passing()) process.stderr.write(program.stderr.slice(-8000));
  });
}

if ((names.length > 0 ? names : known).includes('cluster-mode'))
  t.test('cluster-mode', { timeout: 0 }, async (t) => {
    const programs: ClusterProgram[] = [];
    for (const { name, toolchain, clients } of CLUSTER_PROGRAMS) {
      requireTools(name, toolchain.tools);
      const folder = await install(t, name, toolchain);
      programs.push({ clients, start: (addresses) => toolchain.start(t, folder, addresses) });
    }
    await checkClusterClients(t, programs);
  });

function requireTools(name: string, tools: readonly ToolName[]): void {
  const missing = tools.filter((tool) => !isInstalled(tool));
  if (missing.length > 0) throw new Error(`install ${missing.join(' and ')} to run ${name}`);
}
