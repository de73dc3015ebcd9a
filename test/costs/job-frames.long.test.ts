/** The frames between nodes for one BullMQ job at concurrency 1: the script that adds it, and the one that completes it. */
import t from 'tap';
import { Steps } from '../../src/transactions/protocol/steps.ts';
import { typeName } from '../../src/wire/message-type.ts';
import { ScriptedQueue } from '../support/bullmq-scripts.ts';
import { checkAtMost } from '../support/cost-bounds.ts';
import { RespClient } from '../support/resp-client.ts';
import { startMeter, steadyCluster } from './meter.ts';

/** Replica requests and their replies, but not heartbeats and other background traffic. */
const COUNTED = /^(REPLICA_|READ_|APPLIED|STALE|UNSURE|COMPARED|LOOKED_UP)/;
const BACKLOG = 5;
const WARM_UP_JOBS = 3;
const JOBS = 20;

for (const [nodes, framesMax] of [
  ['abc', 133],
  ['abcde', 210],
] as const)
  t.test(`${nodes.length} nodes`, async (t) => {
    const cluster = await steadyCluster([...nodes]);
    const client = await RespClient.connect(cluster, 'a');
    const queue = new ScriptedQueue(cluster, client, 'emails');
    for (let i = 0; i < BACKLOG; i++) await queue.add();
    let reply = await queue.fetch();
    let id = 1;
    const runJobs = async (count: number) => {
      for (let i = 0; i < count; i++) {
        await queue.add();
        reply = await queue.complete(id++);
      }
    };
    await runJobs(WARM_UP_JOBS);
    const read = startMeter(cluster);
    await runJobs(JOBS);
    const counted = read().frames.filter(({ type }) => COUNTED.test(typeName(type)));
    t.ok(reply.includes(`"${id}"`), 'the last script has taken the next job');
    checkAtMost(t, Math.round(counted.length / JOBS), framesMax, 'frames per job');

    await cluster.run(10);
    const lockTimes: number[] = [];
    const { lock } = Steps.prototype;
    t.capture(Steps.prototype, 'lock', function (this: Steps, ...args: Parameters<Steps['lock']>) {
      lockTimes.push(cluster.clock.monotonicMs());
      return lock.apply(this, args);
    });
    const scripts = Array.from({ length: 40 }, (_, i) => ['EVAL', 'return 1', '2', `${i}:x`, `${i}:y`]);
    await cluster.until(client.pipeline(scripts));
    t.equal(lockTimes.filter((ms) => ms === lockTimes[0]).length, 80, "a pipeline's locks start together");
  });
