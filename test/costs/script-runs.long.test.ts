/**
 * How often BullMQ's scripts run. On three nodes, each stores every key. On five, the node that runs a script lacks two keys in five.
 * It also lacks their pages, and each load of pages follows a run that ends early.
 *
 * The promotion and the flow are long. Each has a short run on the event loop, then a void one on the worker that finds its keys.
 *
 * Virtual time stands still during a run. On real nodes, a script whose run and locks take over 250 ms runs once more, with a new time.
 */
import t from 'tap';
import { LuaEngine } from '../../src/scripting/lua-engine.ts';
import { RunPages } from '../../src/transactions/pages/run-pages.ts';
import { ScriptedQueue } from '../support/bullmq-scripts.ts';
import { Cluster } from '../support/cluster.ts';
import { checkAtMost } from '../support/cost-bounds.ts';
import { RespClient } from '../support/resp-client.ts';

const JOBS = 1000;
const BACKLOG = 20;

for (const nodes of ['abc', 'abcde'])
  await t.test(`${nodes.length} nodes`, async (t) => {
    const cluster = await Cluster.formed({ nodes: [...nodes] });
    const [a, b] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'b')];
    const calls = t.capture(LuaEngine.prototype, 'run', LuaEngine.prototype.run);
    /** @returns the runs since the last call. */
    const runs = () => calls().length;

    await new ScriptedQueue(cluster, b, 'delayed').fillDelayed(JOBS);
    await cluster.run(500);
    runs();
    const pageLoads = t.capture(RunPages.prototype, 'load', RunPages.prototype.load);
    t.matchStrict(await new ScriptedQueue(cluster, a, 'delayed').fetch(), /"delay", "0".*\], "2", :0, :0\]$/);
    const loads = pageLoads().length;
    checkAtMost(t, runs() - loads, 3, "runs of a node's first script, which promotes another node's jobs");
    if (nodes.length === 3) t.equal(loads, 0, 'a node that stores every key loads no pages');
    else checkAtMost(t, loads, 4, 'loads of pages');

    t.matchStrict(await new ScriptedQueue(cluster, a, 'f').addFlow(JOBS), /"child999"\]$/);
    checkAtMost(t, runs() / JOBS, 2.21, 'runs per child of a flow');

    const queue = new ScriptedQueue(cluster, a, 'q');
    for (let i = 0; i < BACKLOG; i++) await queue.add();
    await queue.fetch();
    await queue.complete(1);
    runs();
    for (let id = 2; id < 2 + BACKLOG; id++) {
      await queue.add();
      await queue.complete(id);
    }
    t.equal(await a.run('ZCARD', 'q:completed'), `:${BACKLOG + 1}`);
    t.equal(runs() / BACKLOG, 2, 'adding a job and completing one take one run each');
  });
