/** `npm run bench -- compare NAME`: selects the comparison with Redis, etcd or another build. */
import { definite } from '../../../src/base/errors.js';
import type { CommandHost, CommandReport } from '../../harness/suite.js';
import { compareWithBuild } from './build.js';
import { compareWithEtcd } from './etcd.js';
import { compareWithRedis } from './redis.js';

const HELP = `Usage: npm run bench -- compare etcd [options]    durable, linearizable operations, then a kill
       npm run bench -- compare redis [options]   a Redis primary with two replicas
       npm run bench -- compare build [options]   another build of Quoral

Runs the same load on Quoral and on another store or build, in alternating turns.
Each comparison has its own --help.
To compare with a saved result instead, use: npm run bench -- --compare FILE
`;

export async function compare(args: readonly string[], host: CommandHost): Promise<CommandReport> {
  const [name, ...options] = args;
  if (name === 'etcd') return compareWithEtcd(options, host);
  if (name === 'redis') return compareWithRedis(options, host);
  if (name === 'build') return compareWithBuild(options, host);
  if (args.includes('--help')) return { text: HELP, isComplete: true };
  const cause = name === undefined || name.startsWith('-') ? 'missing store' : `unknown store "${name}"`;
  throw definite(
    'BAD_REQUEST',
    `${cause}: use "compare etcd", "compare redis" or "compare build", or --compare FILE for a saved result`,
  );
}
