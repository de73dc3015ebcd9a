/** The `AsyncLocalStorage` contexts of the library's callbacks, timers and sockets, with a real node. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { startNode } from '../../cli/embed.ts';
import { Cluster } from '../support/cluster.ts';
import { collectGarbage } from '../support/collect-garbage.ts';
import { clientOf, closedWith } from '../support/embedded.ts';
import { connected } from './on-cluster.ts';

const storage = new AsyncLocalStorage<unknown>();

t.test('every callback runs in the context of the call that received it', async (t) => {
  const cluster = await Cluster.formed();
  const seen: Record<string, unknown[]> = {};
  const note = (name: string) => void seen[name]?.push(storage.getStore());
  const as = <T>(name: string, call: () => Promise<T>) => {
    seen[name] = [];
    return storage.run(name, call);
  };
  const password = () => {
    note('password');
    return '';
  };
  await cluster.until(
    as('password', () =>
      connected(cluster, 'guest', { password }).then((kv) =>
        storage.run('other', () => kv.getMany([...'abcdefgh']).finally(() => kv.close())),
      ),
    ),
  );
  const kv = await connected(cluster);

  const tenants = ['ada', 'grace', 'edsger'];
  const add = (text: string | null) => `${text ?? ''} ${storage.getStore()}`;
  await cluster.until(Promise.all(tenants.map((name) => storage.run(name, () => kv.update('k', add)))));
  t.equal(await cluster.until(kv.get('k')), ' ada grace edsger');

  const rivals = ['first', 'second'].map((name) =>
    as(name, () =>
      kv.transaction(async (tx) => {
        note(name);
        await tx.update('k', (text) => `${text}${note(name)}`);
      }),
    ),
  );
  await cluster.until(Promise.all(rivals));
  t.ok(seen.first!.length + seen.second!.length > 4, 'a transaction ran again');

  const news = await cluster.until(as('gap', () => kv.subscribe('news', { onGap: () => note('gap') })));
  for (const node of cluster.names) cluster.network.reset('library', node);
  void news.next();
  await cluster.eventually(() => seen.gap!.length > 0);

  const lease = await cluster.until(as('lease', () => kv.lease()));
  const lock = await cluster.until(as('lock', () => kv.lock('lock', { ttlMs: 5000, renew: true })));
  lease.signal.addEventListener('abort', () => note('lease'));
  lock!.signal.addEventListener('abort', () => note('lock'));
  await cluster.until(storage.run('other', () => kv.close()));

  for (const [name, stores] of Object.entries(seen)) t.strictSame([...new Set(stores)], [name], name);
});

t.test('timers and sockets do not keep the context of a caller alive', async (t) => {
  const kv = await clientOf(t, await closedWith(t, startNode()), { connectionsPerNode: 3 });
  const lease = await kv.lease();
  const stays = await kv.subscribe('stays');
  const calls = {
    get: () => kv.get('k'),
    update: () => kv.update('k', () => 'v'),
    lease: () => lease.set('leased', 'v'),
    watch: async () => {
      const watch = kv.watch('k');
      await watch.next();
      watch.close();
    },
  };
  const contexts: WeakRef<{ name: string }>[] = [];
  for (const [name, call] of Object.entries(calls)) {
    contexts.push(new WeakRef({ name }));
    await storage.run(contexts.at(-1)!.deref(), call as () => Promise<unknown>);
  }
  await setImmediate();
  collectGarbage();
  t.strictSame(
    contexts.flatMap((context) => context.deref()?.name ?? []),
    [],
  );
  stays.close();
});
