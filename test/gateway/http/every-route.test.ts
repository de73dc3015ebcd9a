/** Every route answers, on the virtual network; `process/http-routes.test.ts` asks real nodes the same. */
import t from 'tap';
import { EXAMPLES, routesWithoutExample } from './every-route.ts';
import { HttpRig } from './rig.ts';

t.test('every route has an example that passes', async (t) => {
  t.strictSame(routesWithoutExample(), []);
  const rig = await HttpRig.formed();
  for (const [i, { line, body = '', status, answer, isEndless = false }] of EXAMPLES.entries()) {
    const name = rig.cluster.names[i % 3]!;
    const { status: given, text } = await rig.askNode(name, line, { body, isEndless });
    t.matchStrict([given, text], [status, answer], line);
  }
  t.strictSame(rig.defects, []);
});
