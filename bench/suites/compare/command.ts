/** `npm run bench -- compare NAME`: selects the comparison with Redis, etcd, another build or plaintext. */
import type { Host } from '../../harness/host.ts';
import { usageError } from '../../harness/options.ts';
import type { Command, CommandOutput } from '../../harness/suite.ts';
import { buildSuite } from './build.ts';
import { etcdSuite } from './etcd.ts';
import { redisSuite } from './redis.ts';
import { tlsSuite } from './tls.ts';

const HELP = `Usage: npm run bench -- compare etcd [options]    durable, linearizable operations, then a kill
       npm run bench -- compare redis [options]   a Redis primary with two replicas
       npm run bench -- compare build [options]   another build of Quoral
       npm run bench -- compare tls [options]     this build with and without TLS

Runs the same load on Quoral and on another store or build, in alternating turns.
Each comparison has its own --help.
To compare with a saved result instead, use: npm run bench -- --compare FILE`;

export const COMPARISONS: readonly Command[] = [etcdSuite, redisSuite, buildSuite, tlsSuite];

export async function compare(args: readonly string[], host: Host): Promise<CommandOutput> {
  const [name, ...options] = args;
  const suite = COMPARISONS.find((candidate) => candidate.name === `compare ${name}`);
  if (suite !== undefined) return suite.execute(options, host);
  if (args.includes('--help')) return { lines: [HELP], isComplete: true };
  const cause = name === undefined || name.startsWith('-') ? 'missing store' : `unknown store "${name}"`;
  const choices = COMPARISONS.map((comparison) => `"${comparison.name}"`).join(', ');
  throw usageError(`${cause}: use one of ${choices}, or --compare FILE for a saved result`);
}
