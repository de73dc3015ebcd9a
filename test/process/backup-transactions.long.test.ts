/** Backups of real processes during bank transfers: each file has whole transactions, and restores with the right sum. */

import { join } from 'node:path';
import { Redis } from 'ioredis';
import t from 'tap';
import { encodeValue } from '../../src/collections/collection.ts';
import { recordsIn } from '../cli/backup/backup-files.ts';
import { PATIENT, RealCluster } from '../support/real-cluster.ts';
import { run, until } from './program.ts';

const ACCOUNTS = 60;
const ACCOUNTS_PER_TRANSFER = 6;
const CLIENTS = 6;
const BACKUPS = 4;

const sumOf = (values: readonly unknown[]) => values.reduce((sum: number, value) => sum + Number(value), 0);

t.test('backups during transfers have the right sum', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  let transfers = 0;
  let isStopped = false;
  t.teardown(() => {
    isStopped = true;
  });
  const clients = Array.from({ length: CLIENTS }, async (_, client) => {
    const redis = new Redis(`redis://${cluster.addresses[client % 3]}`);
    try {
      for (let round = 0; !isStopped; round++) {
        const account = (i: number) => `account:${(client * 10 + round + i) % ACCOUNTS}`;
        const transfer = redis.multi().decrby(account(0), 2 ** ACCOUNTS_PER_TRANSFER - 2);
        // No part of these amounts adds up to zero.
        for (let i = 1; i < ACCOUNTS_PER_TRANSFER; i++) transfer.incrby(account(i), 2 ** i);
        // A transfer that fails on a loaded machine keeps the sum too.
        if ((await transfer.exec().catch(() => null)) !== null) transfers++;
      }
    } finally {
      redis.disconnect();
    }
  });

  const file = join(cluster.directory, 'bank.backup');
  let balances = new Map<string, string>();
  for (let i = 0; i < BACKUPS; i++) {
    const goal = transfers + 10;
    await until('the transfers go on', () => transfers >= goal);
    const backup = await run(t, 'kvcli', [
      '-h',
      cluster.addresses[i % 3]!,
      '--timeout',
      '10s',
      'backup',
      file,
    ]);
    t.equal(backup.code, 0, backup.stderr);
    const records = await recordsIn(file);
    balances = new Map(
      records.map(({ key, value }) => [`${Buffer.from(key)}`, `${Buffer.from(encodeValue(value))}`]),
    );
    const others = [...balances.keys()].filter((key) => !key.startsWith('account:'));
    t.strictSame([balances.size > 0, others, sumOf([...balances.values()])], [true, [], 0]);
  }
  isStopped = true;
  await Promise.all(clients);

  const target = await RealCluster.start(t, 1);
  const restore = await run(t, 'kvcli', ['-h', target.addresses[0]!, '--timeout', '10s', 'restore', file]);
  t.equal(restore.code, 0, restore.stderr);
  const client = await target.client(PATIENT);
  const restored = await until('the accounts are read', () => client.getMany([...balances.keys()]));
  t.strictSame(restored, [...balances.values()]);
});
