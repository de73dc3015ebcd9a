/** How `kvcli dev` reaches `kvd dev`, over a real socket. */
import t from 'tap';
import { type AddResult, listenForAdd, requestAdd } from '../../cli/dev/control.ts';

/** Of no cluster: the socket is only named after it. */
const PORT = 100_000 + process.pid;
const NODE: AddResult = { name: 'n6', address: '127.0.0.1:7405', pid: 1, data: 'data/n6' };

t.test('concurrent add requests each get a reply, and none without a listener', async (t) => {
  t.equal(await requestAdd(PORT), undefined, 'no listener');
  const server = await listenForAdd(PORT, async () => NODE);
  t.teardown(() => server.close());
  t.strictSame(await Promise.all([requestAdd(PORT), requestAdd(PORT)]), [NODE, NODE]);
});

t.test('a new control listener replaces an earlier one', async (t) => {
  const first = await listenForAdd(PORT + 1, async () => ({ problem: 'the first' }));
  t.teardown(() => first.close());
  const second = await listenForAdd(PORT + 1, async () => ({ problem: 'the second' }));
  t.teardown(() => second.close());
  t.strictSame(await requestAdd(PORT + 1), { problem: 'the second' });
});

t.test('a request to a stalled kvd dev times out or can be interrupted', async (t) => {
  const silent = await listenForAdd(PORT + 2, () => new Promise(() => {}));
  t.teardown(() => silent.close());
  const problem = 'kvd dev is not responding; check whether it is suspended';
  t.strictSame(await requestAdd(PORT + 2, { timeoutMs: 100 }), { problem });
  const interrupt = new AbortController();
  setTimeout(() => interrupt.abort(), 100);
  const interrupted = { problem: 'interrupted; kvd dev may still start the node' };
  t.strictSame(await requestAdd(PORT + 2, { signal: interrupt.signal }), interrupted);
});
