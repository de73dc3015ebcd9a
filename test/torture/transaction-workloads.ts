/** The workloads of multi-key transactions. Each uses a small group of keys, on which plain commands run too. */
import {
  ACCOUNT,
  drawKeys,
  drawLease,
  drawTransfer,
  drawTtlMs,
  drawUpdate,
  drawWrite,
  LEASE,
  type Program,
  snapshotOf,
} from '../support/transaction-program.ts';
import type { Worker } from './worker.ts';
import { hotKey, type Protocol, type Workload } from './workloads.ts';

const GROUP_KEYS = 4;
const INTERVAL_MS = 100;
/** A key must outlive its write and the start of the next transaction, also where a request takes longer than {@link drawTtlMs}. */
export const LONG_TTL_MS_MAX = 300;

export function createTransactionWorkloads(intervalMs = INTERVAL_MS): Workload[] {
  const workloads = [
    onGroup(ACCOUNT, ['redis', 'redis', 'library', 'http'], bank),
    onGroup('lists', ['redis', 'redis', 'redis', 'library', 'http'], lists),
    onGroup(LEASE, ['redis', 'redis', 'library'], leases),
    createExpiryWorkload(),
  ];
  return workloads.map((workload) => ({ ...workload, intervalMs }));
}

export function createExpiryWorkload(): Workload {
  return onGroup('expiring', ['redis', 'http'], expiring);
}

/** All keys of the group that this key belongs to. */
export function groupOf(key: string): string[] {
  return keysWith(key.slice(0, key.lastIndexOf(':')));
}

function keysWith(prefix: string): string[] {
  return Array.from({ length: GROUP_KEYS }, (_, i) => `${prefix}:${i}`);
}

/** @param draw the programs of one step, which run one after the other. */
function onGroup(
  name: string,
  workers: readonly Protocol[],
  draw: (worker: Worker, keys: readonly string[]) => Program[],
): Workload {
  return hotKey(name, workers, async (worker, prefix) => {
    for (const program of draw(worker, keysWith(prefix))) {
      const { outcome } = await worker.transact(program);
      if (outcome === 'unknown') return { status: outcome };
    }
    return { status: 'ok' };
  });
}

/** Transfers, snapshots, and plain reads of one account after the other. */
function bank({ random }: Worker, accounts: readonly string[]): Program[] {
  const choice = random.below(8);
  if (choice < 2) return [snapshotOf(accounts)];
  if (choice === 2) return drawKeys(accounts, random).map((key) => snapshotOf([key]));
  return [drawTransfer(accounts, random)];
}

/** Overwrites of two keys of which one expires, and snapshots. */
function leases(worker: Worker, keys: readonly string[]): Program[] {
  const { random } = worker;
  const pair = keys.slice(0, 2);
  return [random.below(2) === 0 ? snapshotOf(pair) : drawLease(pair, worker.uniqueName(), random)];
}

/** One client reads a key as it expires, together with a key whose plain writes by the other client date the transaction. */
function expiring(worker: Worker, keys: readonly string[]): Program[] {
  const [lease, ticker, result] = keys as [string, string, string];
  const value = worker.uniqueName();
  // The read leaves the transaction time to validate between two writes.
  if (worker.name.startsWith('http')) return [[{ kind: 'set', key: ticker, value }], snapshotOf([keys[3]!])];
  const { random } = worker;
  const ttlMs = random.below(2) === 0 ? drawTtlMs(random) : 1 + random.below(LONG_TTL_MS_MAX);
  return [
    [{ kind: 'set', key: lease, value, ttlMs }],
    [...snapshotOf([lease, ticker]), { kind: 'set', key: result, value }],
  ];
}

/** Multi-key appends and overwrites, snapshots, and plain writes. The read after a plain write orders it before other transactions. */
function lists(worker: Worker, keys: readonly string[]): Program[] {
  const { random } = worker;
  const choice = random.below(6);
  if (choice < 3) return [drawUpdate(keys, worker.uniqueName(), random)];
  const chosen = drawKeys(keys, random);
  if (choice === 3) return [snapshotOf(chosen)];
  return [[drawWrite(chosen[0]!, worker.uniqueName(), random)], snapshotOf([chosen[1]!])];
}
