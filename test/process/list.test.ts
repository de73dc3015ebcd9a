/** Ordered listings on three real nodes, through the library and kvcli. */
import t from 'tap';
import { PATIENT, RealCluster } from '../support/real-cluster.ts';
import { run, until } from './program.ts';

t.test('the library and kvcli list and count keys, with one node killed', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  const kv = await cluster.client(PATIENT);
  // More than one page of a count.
  const jobs = Array.from({ length: 10_050 }, (_, i) => `job:${String(i).padStart(5, '0')}`);
  await kv.setMany(
    [...jobs, 'x//', 'x/😀', 'x/～', Uint8Array.of(0xff, 0)].map((key) => [key, 'v'] as const),
  );
  await cluster.kill('n1');
  await until('the indexes are complete', () => kv.count({ prefix: 'x' }));

  const last = await kv.list({ prefix: 'job:', reverse: true, limit: 300 }).toArray();
  t.equal(last.map(({ keyText }) => keyText).join(), jobs.slice(-300).reverse().join());
  t.equal(await kv.count({ prefix: 'job:' }), jobs.length);

  const cases = {
    'list x/': 'x//\nx/～\nx/😀\n',
    'list job: --after job:00002 --reverse --values': 'job:00001\tv\njob:00000\tv\n',
    'list --from job:00010 --to job:00020 --count': '10\n',
    'list x --count --json': '{"count":3}\n',
    'list --hex-keys --from fe': 'ff00\n',
    'list --reverse --limit 1 --values --json': '{"keyBase64":"/wA=","value":"v"}\n',
    'list x --limit 1 --output csv': 'key,expiresAt,keyBase64\nx//,,\n',
    'list absent': '',
  };
  const input = Object.keys(cases).join('\n');
  const { code, stdout, stderr } = await run(t, 'kvcli', ['-h', cluster.addresses[1]!, '--timeout', '10s'], {
    input,
  });
  t.strictSame([code, stdout.toString(), stderr], [0, Object.values(cases).join(''), '']);
});
