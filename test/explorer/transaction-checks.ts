/** The checks at the end of an exploration of transactions: nothing is left of them, and the history is strictly serializable. */
import { latin1 } from '../../src/base/bytes.ts';
import { messageOf } from '../../src/base/errors.ts';
import { keyOfEngineKey, slotRange } from '../../src/storage/keyspace.ts';
import { isRecordKey } from '../../src/transactions/protocol/transaction-record.ts';
import { isProvisional } from '../../src/version/record.ts';
import { findScanProblems } from '../simulation/checkers/scans.ts';
import { historiesByKey } from '../simulation/checkers/transactions.ts';
import type { Operation } from '../support/linearizability.ts';
import { findSerializabilityProblem } from '../support/serializability.ts';
import type { Access, Transaction } from '../support/transaction-history.ts';
import { snapshotOf } from '../support/transaction-program.ts';
import { ACCOUNTS, startTransaction } from './explored-transactions.ts';
import type { Histories } from './histories.ts';
import type { Site } from './site.ts';
import type { World } from './world.ts';

const LOOK_EVERY_MS = 500;
/** Enough for several attempts of the sweeper. */
const REST_MS_MAX = 60_000;
const SNAPSHOT_TRIES_MAX = 50;
const RECORDS_MAX = 10_000;

/** Waits until no disk holds an intent or a transaction record. This must come before the last reads, which would resolve intents. */
export async function awaitRest(world: World): Promise<void> {
  for (let waitedMs = 0; !world.isWrong; waitedMs += LOOK_EVERY_MS) {
    // An engine is closed for a while after its disk has failed.
    const look = (site: Site) =>
      provisionalRecordsOf(site).catch((error) => [`${site.name}: ${messageOf(error)}`]);
    const left = (await Promise.all(world.members.map(look))).flat();
    if (left.length === 0) return;
    if (waitedMs >= REST_MS_MAX)
      world.holdings.blame(`left after ${waitedMs} ms of rest: ${left.join(', ')}`);
    await world.pass(LOOK_EVERY_MS);
  }
}

async function provisionalRecordsOf({ name, engine }: Site): Promise<string[]> {
  const iterator = engine!.iterate(slotRange());
  const entries = await iterator.next(RECORDS_MAX);
  const keys = entries.filter(([, record]) => isProvisional(record, 0)).map(([key]) => keyOfEngineKey(key));
  const left = keys.map(
    (key) => `${isRecordKey(key) ? 'a transaction record' : `an intent for ${latin1(key)}`} on ${name}`,
  );
  await iterator.close();
  return left;
}

/** Takes a snapshot of all keys through a node. */
export async function readAllLast(world: World, site: Site): Promise<void> {
  for (let i = 0; i < SNAPSHOT_TRIES_MAX && !world.isWrong; i++) {
    startTransaction(world, site, 'multi', snapshotOf([...world.keys, ...ACCOUNTS]));
    await world.calm(() => world.isIdle);
    if (world.histories.transactions.at(-1)!.outcome === 'ok') return;
    await world.pass(LOOK_EVERY_MS);
  }
  if (!world.isWrong) world.holdings.blame(`${site.name} cannot take a snapshot of a healthy cluster`);
}

/** Reads every tree through every node, and waits until no disk leaks a page. A damaged tree may keep its pages until the scrub. */
export async function checkTreesLast(world: World): Promise<void> {
  for (const site of world.members) await readAllLast(world, site);
  for (let waitedMs = 0; !world.isWrong; waitedMs += LOOK_EVERY_MS) {
    const audits = world.members.map(({ name }) => world.pageAudits.get(name)!);
    const leaks = audits.flatMap((audit) => (audit.findIncomplete().length > 0 ? [] : audit.findLeaks()));
    if (leaks.length === 0) return;
    if (waitedMs >= REST_MS_MAX) world.holdings.blame(`after ${waitedMs} ms of rest, ${leaks.join(', ')}`);
    await world.pass(LOOK_EVERY_MS);
  }
}

export function findTransactionProblems({ byKey, transactions, scans }: Histories): string[] {
  const plain = [...byKey].flatMap(([key, history]) => [...history].map((each) => transactionOf(key, each)));
  const all = [...plain, ...transactions];
  const [problem, histories] = [findSerializabilityProblem(all), historiesByKey(all)];
  return [
    ...(problem === undefined ? [] : [problem]),
    ...scans.flatMap((scan) => findScanProblems(scan, histories)),
  ];
}

function transactionOf(key: string, operation: Operation): Transaction {
  const { kind, value, before, length, mayExpire = false, calledAt, returnedAt, by = '' } = operation;
  const accesses: Access[] = before === undefined ? [] : [{ kind: 'read', key, value: before }];
  if (kind === 'append') accesses.push({ kind, key, value, ...(length === undefined ? {} : { length }) });
  else accesses.push(kind === 'write' ? { kind, key, value, mayExpire } : { kind: 'read', key, value });
  return { accesses, outcome: returnedAt === Infinity ? 'unknown' : 'ok', calledAt, returnedAt, by };
}
