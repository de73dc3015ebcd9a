/** What a resync does with the writes that a cut-off member acknowledged alone. */
import t from 'tap';
import { formatRecord } from '../../cli/transfer/record-line.ts';
import { storedKey } from '../../src/base/databases.ts';
import { readStatus } from '../../src/base/node-status.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { slotOf } from '../../src/ring/slot.ts';
import { writeSet } from '../../src/wire/client-messages.ts';
import { HttpRig } from '../gateway/http/rig.ts';
import { ownConditionTexts } from '../monitoring/condition-texts.ts';
import { Cluster } from '../support/cluster.ts';
import type { Answer } from '../support/frame-client.ts';

const ALONE = { quorum: 1 };
const CONTROLS = 'mine\u007f\u009b\u2028\u202e';
const hasher = await loadKeyHasher();
const bytes = (text: string) => Uint8Array.from(Buffer.from(text, 'latin1'));

/** A key of slot 0, so that one collected tombstone gives all keys an exclusion. */
function keyOf(prefix: string, db = 0): string {
  for (let i = 0; ; i++) {
    hasher.hash(storedKey(db, bytes(prefix + i)));
    if (slotOf(hasher.hi) === 0) return prefix + i;
  }
}

const [DEAD, NEW] = [keyOf('dead'), keyOf('new')];

async function rig() {
  const cluster = await Cluster.formed({
    options: { tombstoneGraceMs: 4000, excuseAfterMs: 5000, excuseAboveBytes: 0 },
  });
  const done = async (...answers: Promise<Answer>[]) => {
    for (const answer of await cluster.until(Promise.all(answers)))
      if (answer.kind !== 'done') throw new Error(JSON.stringify(answer));
  };
  const logged = (text: string) =>
    cluster.eventually(() => cluster.log.some((line) => line.includes(text)), 90_000);
  const status = async () => readStatus(await cluster.status('c'));
  await done(cluster.client('c').set(DEAD, 'old'));
  return {
    cluster,
    done,
    logged,
    status,
    file: cluster.machine('c').minorityFile!,
    warnings: async () => ownConditionTexts(await status()).join('\n'),
    async metrics() {
      const { text } = await new HttpRig(cluster).askNode('c', 'GET /metrics');
      return text.match(/(?<=^quoral_minority_writes_).*/gm)?.slice() ?? [];
    },
    async cutOff() {
      await cluster.run(500);
      for (const name of 'ab') cluster.cut(name, 'c');
      await cluster.run(3000);
    },
    /** Deletes the keys through `a`, and waits until their tombstones are gone. */
    async collect(...keys: string[]) {
      await cluster.run(500);
      await done(...keys.map((key) => cluster.client('a').delete(key)));
      await cluster.eventually(
        () => keys.every((key) => !cluster.stored('a', key) && !cluster.stored('b', key)),
        90_000,
      );
    },
    async resync() {
      cluster.heal();
      await logged('this node has resynced');
    },
    async read(...keys: string[]) {
      const client = cluster.client('a');
      const answers = await cluster.until(Promise.all(keys.map((key) => client.get(key, { quorum: 3 }))));
      return answers.map((answer) => (answer.kind === 'value' ? answer.value : answer.kind));
    },
  };
}

t.test('a minority write is kept, or saved before it is dropped', async (t) => {
  const { cluster, done, cutOff, collect, resync, read, file, logged, status, warnings, metrics } =
    await rig();
  const c = cluster.client('c');
  const [changed, deleted, recent] = [keyOf('changed'), keyOf('deleted'), keyOf('recent')];
  const binary = { key: bytes(keyOf('\xff', 3)), value: bytes('\xfe\n'), db: 3, expiresAtMs: 3e12 };
  const fields = { w: 1, budgetMs: 0, expiry: binary.expiresAtMs, absolute: true };
  await done(c.set(changed, 'old'), c.set(deleted, 'old'));
  await cutOff();
  await done(
    c.set(changed, 'mine', ALONE),
    c.delete(deleted, ALONE),
    c.set(NEW, CONTROLS, ALONE),
    c.set(keyOf('expired'), 'mine', { ...ALONE, ttlMs: 1000 }),
    c.delete(keyOf('absent'), ALONE),
    c.ask((outbox, id) => writeSet(outbox, id, storedKey(binary.db, binary.key), binary.value, fields)),
  );
  await collect(DEAD);
  await done(c.set(recent, 'mine', ALONE));

  file.failure = 'ENOSPC';
  cluster.heal();
  await logged(`cannot save minority writes to ${file.path}: ENOSPC`);
  t.strictSame(cluster.storedValues(NEW, ['c']), [CONTROLS], 'a failed save drops nothing');
  t.equal((await status()).state, 'syncing');

  file.failure = undefined;
  await resync();
  t.strictSame(await read(changed, deleted, recent, NEW, DEAD), [
    'mine',
    'absent',
    'mine',
    'absent',
    'absent',
  ]);
  t.strictSame(
    file.lines,
    [{ key: bytes(NEW), value: Buffer.from(CONTROLS), expiresAtMs: null }, binary].map(formatRecord),
    'the lines are those of an export, with its escapes',
  );
  t.hasStrict((await status()).minorityWrites, { saved: 2, discarded: 0, file: file.path });
  await logged('set aside writes');
  t.strictSame(await metrics(), ['file 1', 'total{outcome="saved"} 2', 'total{outcome="discarded"} 0']);

  await cluster.restart('c');
  await cluster.run(3000);
  t.matchStrict(await warnings(), /set aside in \/data\/minority-writes/, 'the warning outlives a restart');
  file.lines = [];
  await cluster.run(3000);
  t.notMatch(await warnings(), /set aside/, 'and ends with the file');
  t.equal((await metrics())[0], 'file 0');
});

t.test('nothing is saved of majority writes, or of writes that reached every replica', async (t) => {
  const { cluster, done, cutOff, collect, resync, file, status } = await rig();
  const c = cluster.client('c');
  const atomic = keyOf('atomic');
  await done(c.set(NEW, 'everywhere', ALONE));
  await collect(DEAD);
  await done(c.set(DEAD, 'again'));
  await cluster.until(c.append(atomic, 'x'));
  await cutOff();
  await collect(DEAD, NEW, atomic);
  await resync();
  t.strictSame(file.lines, []);
  t.equal((await status()).minorityWrites, undefined);
});

t.test('a node without a data directory counts what it discards', async (t) => {
  const { cluster, done, cutOff, collect, resync, logged, warnings } = await rig();
  cluster.machine('c').minorityFile = undefined;
  await cluster.restart('c');
  await cutOff();
  await done(cluster.client('c').set(NEW, 'mine', ALONE));
  await collect(DEAD);
  await resync();
  await logged('discards writes');
  t.matchStrict(await warnings(), /discarded 1 write with W below a majority/);
});
