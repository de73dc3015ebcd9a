/** The rows that measure the CPU cost of a command. Each works on Quoral and on Redis, and checks the replies. */
import { KvError } from '../../../src/base/errors.ts';
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import { grouped } from '../../harness/table.ts';
import { type CommandArgs, itemsOf, textOf } from '../../protocols/batch-connection.ts';
import type { Figure } from './figure.ts';
import type { Store } from './store.ts';

const MGET_KEYS = 100;
const ATOMIC_KEYS_MAX = 100_000;
/** SET NX leaves its keys behind, so they must be few beside the permanent ones. */
const ATOMIC_KEYS_SHARE = 1 / 15;

export async function dbsizeCost(store: Store): Promise<Figure> {
  const isRight = (reply: Reply) => Number(textOf(reply)) >= store.keys;
  return store.inSets(await cpuPerCall(store, () => ['DBSIZE'], isRight));
}

export async function infoCost(store: Store): Promise<Figure> {
  const isRight = (reply: Reply) => Number(/db0:keys=(\d+)/.exec(textOf(reply))?.[1]) >= store.keys;
  return store.inSets(await cpuPerCall(store, () => ['INFO'], isRight));
}

export async function mgetCost(store: Store): Promise<Figure> {
  const indexOf = (call: number, i: number) => (call * MGET_KEYS + i) % store.hotKeys;
  const command = (call: number) => [
    'MGET',
    ...Array.from({ length: MGET_KEYS }, (_, i) => store.keyText(indexOf(call, i))),
  ];
  const isRight = (reply: Reply, call: number) =>
    itemsOf(reply).length === MGET_KEYS &&
    itemsOf(reply).every(
      (item, i) =>
        'bytes' in item && store.payload.problemOfValue(item.bytes, indexOf(call, i)) === undefined,
    );
  return store.inSets((await cpuPerCall(store, command, isRight)) / MGET_KEYS);
}

/** Sends one command at a time. */
function cpuPerCall(
  store: Store,
  command: (call: number) => CommandArgs,
  isRight: (reply: Reply, call: number) => boolean,
): Promise<number> {
  return store.withConnection(async (connection) => {
    let calls = 0;
    const callFor = async (seconds: number) => {
      const endS = store.nowS() + seconds;
      do {
        const args = command(calls);
        const reply = await connection.call(args);
        if (!isRight(reply, calls++))
          throw new Error(`${args[0]} returned a wrong reply: ${textOf(reply).slice(0, 80)}`);
      } while (store.nowS() < endS);
    };
    await callFor(store.settings.durationS / 2);
    const warmUpCalls = calls;
    return (await store.cpuOf(() => callFor(store.settings.durationS))) / (calls - warmUpCalls);
  });
}

const ATOMIC_COMMANDS = {
  del: (key: string) => ['DEL', key],
  expire: (key: string) => ['EXPIRE', key, '86400'],
  incr: (key: string) => ['INCR', key],
};

/**
 * Each command has its own range of the permanent keys, because a second atomic operation on a key can take the fast
 * path. The keys are restored afterwards, which leaves no tombstones or expiry times to disturb later rows.
 */
export async function atomicCost(store: Store, name: keyof typeof ATOMIC_COMMANDS): Promise<Figure> {
  const count = atomicKeys(store);
  const first = Object.keys(ATOMIC_COMMANDS).indexOf(name) * count;
  const keyOf = (i: number) => store.keyText(first + i);
  try {
    await (name === 'incr'
      ? store.sendEach(0, count, (i) => ['SET', keyOf(i), '0'], 'OK')
      : store.write(first + count));
    return await pipelinedCost(store, (i) => ATOMIC_COMMANDS[name](keyOf(i)), '1');
  } finally {
    await store.write(first + count);
  }
}

export function setNxCost(store: Store): Promise<Figure> {
  const value = 'v'.repeat(store.settings.valueBytes);
  return pipelinedCost(store, (i) => ['SET', `new:${i}`, value, 'NX'], 'OK');
}

export function atomicKeys(store: Store): number {
  return Math.min(ATOMIC_KEYS_MAX, Math.ceil(store.keys * ATOMIC_KEYS_SHARE));
}

async function pipelinedCost(
  store: Store,
  command: (i: number) => CommandArgs,
  expected: string,
): Promise<Figure> {
  return store.inSets(await pipelinedCostUs(store, command, expected));
}

/** The first half of the keys is the warm-up. */
export async function pipelinedCostUs(
  store: Store,
  command: (i: number) => CommandArgs,
  expected: string,
): Promise<number> {
  const count = atomicKeys(store);
  const half = Math.floor(count / 2);
  await store.sendEach(0, half, command, expected);
  const cpuUs = await store.cpuOf(() => store.sendEach(half, count, command, expected));
  return cpuUs / (count - half);
}

/** If FLUSHALL has not finished after `limitS`, the cost is that of the keys deleted so far. */
export async function flushCost(store: Store, limitS: number): Promise<Figure> {
  const before = await store.dbsize();
  let isDone = false;
  let left = 0;
  const cpuUs = await store.cpuOf(async () => {
    isDone = await flush(store, limitS);
    left = await store.dbsize();
  });
  if (isDone ? left > 0 : left >= before)
    throw new Error(`FLUSHALL left ${grouped(left)} of ${grouped(before)} keys`);
  return store.inSets(
    cpuUs / (before - left),
    isDone ? undefined : `over the first ${grouped(before - left)} keys`,
  );
}

/** Returns whether FLUSHALL finished in time. */
export async function flush(store: Store, limitS: number): Promise<boolean> {
  try {
    await store.withConnection((connection) => connection.call(['FLUSHALL', 'SYNC'], limitS * 1000));
    return true;
  } catch (error) {
    if (error instanceof KvError && error.code === 'TIMEOUT') return false;
    throw error;
  }
}
