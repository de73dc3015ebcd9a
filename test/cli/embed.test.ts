/** `quoral/server`: its options, and nodes in memory. The rest is in `embed.long.test.ts`, the package in `install.long.test.ts`. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { planCluster, planNode } from '../../cli/embed/options.ts';
import {
  type ClusterOptions,
  type LogEntry,
  type NodeOptions,
  startCluster,
  startNode,
} from '../../cli/embed.ts';
import { resolveNodeOptions } from '../../cli/node/node-options.ts';
import { clientOf, closedWith, scratchDirectory } from '../support/embedded.ts';

t.test('the defaults are those of kvd, with the documented exceptions', async (t) => {
  const kvd = resolveNodeOptions({ commandLine: { name: 'n1' }, environment: {} });
  const data = join(process.cwd(), 'here');
  t.strictSame(planNode({ data: 'here', zone: undefined }).node, {
    ...kvd,
    listen: '127.0.0.1:0',
    data,
    founderWait: 0,
    cacheMb: 64,
  });
  t.hasStrict(planNode({ listen: '127.0.0.1:7400' }).node, {
    storage: 'memory',
    founderWait: kvd.founderWait,
  });
  t.not(planNode({}).node.name, planNode({}).node.name);
  const { nodes } = await planCluster({ zone: 'a', nodes: [{ zone: undefined }, { zone: 'b' }] });
  t.strictSame(
    nodes.map(({ name, zone }) => `${name} ${zone}`),
    ['n1 a', 'n2 b'],
  );
});

t.test('invalid options are refused', async (t) => {
  const ofNode: [unknown, RegExp][] = [
    [null, /must be an object/],
    [{ replica: 3 }, /unknown key "replica" in the options of startNode; expected one of name, .*onLog/],
    [{ nodes: 3 }, /unknown key "nodes"/],
    [{ replicas: 9 }, /"replicas" in the options of startNode is 9, but must be an integer from 1 to/],
    [{ replicas: 1, readQuorum: 2 }, /the read quorum is 2, more than/],
    [{ storage: 'log' }, /needs a directory/],
    [{ storage: 'memory', data: 'x' }, /uses no directory/],
    [{ data: 'x', join: ['127.0.0.1:0'] }, /needs a "name"/],
    [{ onLog: true }, /must be a function/],
    [{ startTimeoutMs: Infinity }, /is Infinity, but must be an integer/],
  ];
  for (const [options, message] of ofNode)
    await t.rejects(startNode(options as NodeOptions), { code: 'BAD_REQUEST', message });
  const data = scratchDirectory(t);
  mkdirSync(join(data, 'n4'));
  const ofCluster: [unknown, RegExp][] = [
    [{ name: 'a' }, /unknown key "name"/],
    [{ nodes: 0 }, /"nodes" .* is 0/],
    [{ nodes: [] }, /"nodes" .* is \[\]/],
    [{ nodes: [{}, { join: [] }] }, /unknown key "join" in the options of n2/],
    [{ data: 7 }, /"data" .* must be a directory/],
    [{ data, nodes: 3 }, /has the data of n4/],
  ];
  for (const [options, message] of ofCluster)
    await t.rejects(startCluster(options as ClusterOptions), { code: 'BAD_REQUEST', message });
});

t.test('two nodes are independent, and close can be repeated', async (t) => {
  const entries: LogEntry[] = [];
  const onLog = (entry: LogEntry) => {
    entries.push(entry);
    throw new Error('a bug in the program');
  };
  const a = await closedWith(t, startNode({ name: 'a', http: '127.0.0.1:0', onLog }));
  const b = await closedWith(t, startNode());
  t.strictSame([a.addresses, a.url, b.httpAddress], [[a.address], `quoral://${a.address}`, undefined]);
  t.matchStrict(entries[0], { level: 'info', node: 'a', msg: 'serving HTTP', address: a.httpAddress });
  t.matchStrict(await (await fetch(`http://${a.httpAddress}/`)).text(), /^<!doctype html>/, 'the console');
  const [kvA, kvB] = [await clientOf(t, a), await clientOf(t, b)];
  await kvA.set('k', 'a');
  t.equal(await kvB.get('k'), null);
  await Promise.all([a.close(), a[Symbol.asyncDispose](), a.closed]);
  await a.close();
  t.equal(await kvB.increment('n'), 1);
});
