/** The Sentinel settings of common Redis clients, as the deployment files and `cli/docs/failover.md` show them. */
import { splitAddress } from '../../src/ports/network.ts';

/** Enough to find the cluster while a node is down, and short enough to read. */
const SENTINELS_MAX = 3;

/** The code for each client, by the client's name. */
export function sentinelSnippets(addresses: readonly string[]): Record<string, string> {
  const listed = addresses.slice(0, SENTINELS_MAX);
  const nodes = listed.map(splitAddress);
  const objects = nodes.map(({ host, port }) => `{ host: '${host}', port: ${port} }`).join(', ');
  const tuples = nodes.map(({ host, port }) => `("${host}", ${port})`).join(', ');
  const strings = listed.map((address) => `"${address}"`).join(', ');
  return {
    ioredis: `new Redis({ name: 'mymaster',
  sentinels: [${objects}],
  connectTimeout: 1000, sentinelCommandTimeout: 1000, socketTimeout: 3000 })`,
    'node-redis': `const options = { pingInterval: 1000, socket: { connectTimeout: 1000, socketTimeout: 3000 } };
await createSentinel({ name: 'mymaster', nodeClientOptions: options, sentinelClientOptions: options,
  sentinelRootNodes: [${objects}],
}).on('error', console.error).connect()`,
    'redis-py': `Sentinel([${tuples}],
  socket_connect_timeout=1, socket_timeout=3).master_for("mymaster")`,
    'go-redis': `redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster",
  SentinelAddrs: []string{${strings}},
  DialTimeout: 5 * time.Second, ReadTimeout: 2 * time.Second, MaxRetries: -1})`,
  };
}

/** The lines of all snippets, each indented under its client's name. */
export function sentinelSettings(addresses: readonly string[]): string[] {
  return Object.entries(sentinelSnippets(addresses)).flatMap(([client, code]) => [
    `${client}:`,
    ...code.split('\n').map((line) => `  ${line}`),
  ]);
}

/** The reminder for a cluster that requires a login. */
export function sentinelLoginNote(hasTls: boolean): string {
  return `Add the password${hasTls ? ' and TLS' : ''} for both the sentinels and the master.`;
}
