/**
 * The fsyncs of background work under `--fsync always`. A node writes one batch at a time, so its fsyncs are serial. A task that waited for
 * the log once per slot or key would take thousands.
 */
import assert from 'node:assert/strict';
import t from 'tap';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import type { Timer } from '../../src/ports/clock.ts';
import { ALL_SLOTS, SLOT_COUNT } from '../../src/ring/slot.ts';
import { mapField } from '../../src/wire/body.ts';
import { show } from '../clients/resp-reply.ts';
import { Cluster, type ClusterOptions } from '../support/cluster.ts';
import { checkAtMost } from '../support/cost-bounds.ts';
import { RespClient } from '../support/resp-client.ts';
import { disksOf, FSYNC_MS } from './meter.ts';

const KEYS = 4000;
const PAGED_KEYS = 300;
const PAGED_FIELDS = Array.from({ length: 100 }, (_, i) => [`f${i}`, 'v'.repeat(100)]).flat();
const FIRST_SCRUB_MS = 20_000;
const PIPELINE_LENGTH = 100;

async function start(options: ClusterOptions = {}) {
  const cluster = new Cluster({
    delayMs: [0.05, 0.1],
    ...options,
    options: { fsync: 'always', ...options.options },
  });
  cluster.network.pieceBytesMax = 0;
  for (const disk of disksOf(cluster)) disk.limitTo(2 ** 34);
  for (const name of cluster.names) await cluster.until(cluster.start(name));
  await cluster.linked();
  await cluster.settled();
  for (const disk of disksOf(cluster)) {
    disk.meterWrites(() => {});
    disk.syncMs = FSYNC_MS;
  }
  await cluster.run(3000);
  const client = await RespClient.connect(cluster, 'a');

  async function fill(count: number, command: (key: string) => string[]): Promise<void> {
    for (let at = 0; at < count; at += PIPELINE_LENGTH) {
      const commands = Array.from({ length: PIPELINE_LENGTH }, (_, i) => command(`k${at + i}`));
      for (const reply of await cluster.until(client.pipeline(commands)))
        assert.match(show(reply!), /^(\+OK|:100)$/);
    }
  }

  /** Keeps a batch in flight on every disk. @returns a function that stops that. */
  function keepWriting(): () => void {
    let timer: Timer;
    const write = (serial: number): void => {
      void client.ask('SET', `busy${serial % 10}`, 'v');
      timer = cluster.clock.setTimer(FSYNC_MS / 2, () => write(serial + 1));
    };
    write(0);
    return () => cluster.clock.clearTimer(timer);
  }

  /** The node's batches since its start, once the condition holds. */
  async function batchesWhen(name: string, condition = () => true): Promise<number> {
    const { committer } = cluster.machine(name).parts!;
    await cluster.eventually(condition);
    return committer.committedSeq;
  }

  const hasLogged = (line: RegExp) => () => cluster.log.some((each) => line.test(each));
  return { cluster, client, fill, keepWriting, batchesWhen, hasLogged };
}

t.test('a leaving node purges its slots together', async (t) => {
  const { cluster, fill, batchesWhen } = await start({ nodes: ['a', 'b', 'c', 'd'] });
  await fill(KEYS, (key) => ['SET', key, 'v']);
  const before = await batchesWhen('d');
  t.equal(await cluster.change('a', 'leave', { name: 'd' }), 'done');
  const after = await batchesWhen('d', () => !cluster.isRunning('d') || cluster.isRemoved('d'));
  checkAtMost(t, after - before, 15, 'fsyncs');
});

t.test('hints, expiry, tombstone GC and a flush', async (t) => {
  const { cluster, client, fill, batchesWhen } = await start({ options: { tombstoneGraceMs: 5000 } });
  const trees = () => cluster.machine('c').parts!.trees;
  const records = () => ALL_SLOTS.reduce((sum, slot) => sum + trees().recordsIn(slot), 0);
  const measure = async (what: string, max: number, condition: () => boolean) => {
    const before = await batchesWhen('c');
    checkAtMost(t, (await batchesWhen('c', condition)) - before, max, `fsyncs of ${what}`);
  };
  await cluster.stop('c');
  await fill(KEYS, (key) => (key.endsWith('0') ? ['SET', key, 'v'] : ['SET', key, 'v', 'EX', '10']));
  await cluster.until(cluster.start('c'));
  await measure('hints', 12, () => records() >= KEYS);
  await measure('expiry and GC', 60, () => records() < KEYS / 5);
  await fill(KEYS, (key) => ['SET', key, 'v']);
  void client.ask('FLUSHALL');
  await measure('a flush', 10, () => trees().totals.tombstones >= KEYS);
});

t.test('a recovery copies many paged collections together', async (t) => {
  const { cluster, fill, batchesWhen, hasLogged } = await start();
  await fill(PAGED_KEYS, (key) => ['HSET', key, ...PAGED_FIELDS]);
  cluster.loseDisk('c');
  await cluster.until(cluster.start('c'));
  checkAtMost(t, await batchesWhen('c', hasLogged(/^c .*recovery complete/)), 65, 'fsyncs');
  t.ok(cluster.machine('c').parts!.pages.stored.written > PAGED_KEYS, 'it has copied pages');
});

t.test('a recovery verifies its slots without waiting for the writes of clients', async (t) => {
  const { cluster, fill, keepWriting, batchesWhen, hasLogged } = await start();
  await fill(PAGED_KEYS, (key) => ['HSET', key, ...PAGED_FIELDS]);
  await cluster.stop('c');
  await cluster.until(cluster.machine('c').start({ restored: true }));
  // The recovery first waits for earlier requests to time out.
  await cluster.run(REQUEST_TIMEOUT_MS_MAX - 500);
  const [stop, before] = [keepWriting(), await batchesWhen('c')];
  checkAtMost(t, (await batchesWhen('c', hasLogged(/^c .*recovery complete/))) - before, 160, 'fsyncs');
  stop();
});

t.test('a scrub does not wait for the writes of clients', async (t) => {
  const { cluster, keepWriting, batchesWhen } = await start({
    nodes: ['a'],
    options: { firstScrubMs: FIRST_SCRUB_MS },
  });
  await cluster.run(FIRST_SCRUB_MS - 100 - cluster.clock.monotonicMs());
  const [stop, before] = [keepWriting(), await batchesWhen('a')];
  const scrub = async () => mapField(mapField(await cluster.status('a'), 'storage')!, 'scrub')!;
  await cluster.eventually(async () => (await scrub()).passes !== 0);
  checkAtMost(t, (await batchesWhen('a')) - before, 20, `fsyncs during the scrub of ${SLOT_COUNT} slots`);
  stop();
});
