/** The exporter for Redis' metrics, which reads INFO, CONFIG, SLOWLOG, LATENCY and CLIENT LIST, finds in a node what it looks for. */
import t from 'tap';
import { freePorts, HOST } from '../process/ports.ts';
import { until } from '../process/program.ts';
import { RespClient } from './resp-client.ts';
import { startServers } from './servers.ts';
import { Tool, testWith } from './tools.ts';

const EXPORTER = 'prometheus-redis-exporter';

testWith(t, [EXPORTER], 'it scrapes a node without errors', async (t) => {
  const { addresses } = await startServers(t);
  const client = await RespClient.connect(addresses[0]!);
  await client.command('FLUSHALL');
  await client.command('SET', 'k', 'value');
  await client.command('GET', 'k');
  client.close();
  const [port] = await freePorts(1);
  const exporter = new Tool(t, EXPORTER, [
    ...['-redis.addr', `redis://${addresses[0]}`, '-web.listen-address', `${HOST}:${port}`],
    ...['-check-single-keys', 'k', '-include-system-metrics', '-include-config-metrics'],
    '-export-client-list',
  ]);
  const text = await until('it answers', async () => {
    const answer = await fetch(`http://${HOST}:${port}/metrics`);
    return answer.ok && (await answer.text());
  });
  const expected = [
    /^redis_up 1$/m,
    /^redis_exporter_last_scrape_error{err=""} 0$/m,
    /^redis_db_keys{db="db0"} 1$/m,
    /^redis_key_size{db="db0",key="k"} 5$/m,
    /^redis_commands_total{cmd="get"} [1-9]/m,
    /^redis_connected_clients [1-9]/m,
    /^redis_uptime_in_seconds \d/m,
    /^redis_memory_used_rss_bytes [1-9]/m,
  ];
  for (const line of expected) t.matchStrict(text, line);
  t.notMatch(exporter.stderr, /level=(error|warning)/);
});
