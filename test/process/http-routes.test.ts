/** Every route on real nodes, asked by curl: as `gateway/http/every-route.test.ts` does on the virtual network. */
import t from 'tap';
import { runTool, testWith } from '../clients/tools.ts';
import { EXAMPLES, routesWithoutExample } from '../gateway/http/every-route.ts';
import { formHttpCluster } from './http-cluster.ts';

/** Of an answer that does not end, what comes within so many seconds counts. */
const ENDLESS_SECONDS = 1;
const BOUND_SECONDS = 20;

testWith(t, ['curl'], 'every route has an example that passes', async (t) => {
  t.strictSame(routesWithoutExample(), []);
  const { urls } = await formHttpCluster(t);
  for (const [i, { line, body, status, answer, isEndless = false }] of EXAMPLES.entries()) {
    const [method = '', target = ''] = line.split(' ');
    const seconds = isEndless ? ENDLESS_SECONDS : BOUND_SECONDS;
    const words = ['-sN', '--max-time', `${seconds}`, '-w', '\n%{http_code}'];
    words.push(...(method === 'HEAD' ? ['--head'] : ['-X', method]));
    if (body !== undefined) words.push('--data-binary', body);
    const { stdout } = await runTool(t, 'curl', [...words, `${urls[i % urls.length]}${target}`]);
    const end = stdout.lastIndexOf('\n');
    t.matchStrict([Number(stdout.slice(end + 1)), stdout.slice(0, end)], [status, answer], line);
  }
});
