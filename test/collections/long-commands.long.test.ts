/** The steps and the memory of long commands, at one size and at ten times that. */
import t from 'tap';
import { longCommands, Store, storeOf } from './long-commands.ts';

const N = 2000;
const MIB = 2 ** 20;
/** The pieces that a command reads at a time. */
const PIECES_BYTES = 4 * MIB;

/** Upper bounds at the larger size: the steps in millions, and the memory as a multiple of the result. */
const BOUNDS: Record<string, readonly [steps: number, copies: number]> = {
  'LREM of the last': [3.5, 0],
  'LREM of a fifth': [6.5, 3],
  LINSERT: [3.5, 0],
  LTRIM: [0.01, 0],
  LPOP: [4, 2],
  COPY: [4, 1],
  ZUNIONSTORE: [22, 2],
  ZINTERSTORE: [11, 2],
  ZDIFFSTORE: [11, 2],
  ZRANGESTORE: [14, 2],
  ZUNION: [26, 3],
  SUNIONSTORE: [8, 2],
  SINTERSTORE: [5, 2],
  SDIFF: [7, 2],
  SINTERCARD: [5, 0],
  'ZREMRANGEBYRANK of a third': [6.5, 3],
  'ZREMRANGEBYRANK of two thirds': [5, 3],
  ZPOPMIN: [8, 3],
  'ZREM in a loop': [8, 1],
  'RPUSH in a loop': [3, 1],
  'LREM in a loop': [6, 1],
  'SADD in a loop': [3.5, 1],
};

const [small, large] = [storeOf(N), storeOf(10 * N)];
const shorter = longCommands(N);

for (const [name, { commands, reply }] of Object.entries(longCommands(10 * N)))
  t.test(name, async (t) => {
    const [before, cost] = [small.costOf(shorter[name]!.commands), large.costOf(commands)];
    const [stepsMax, copies] = BOUNDS[name]!;
    t.strictSame([before.reply, cost.reply], [shorter[name]!.reply, reply]);
    // Sorting, and the height of a tree, add a logarithm.
    t.ok(
      cost.steps <= Math.min(stepsMax * 1e6, 13 * before.steps),
      `${before.steps} and ${cost.steps} steps`,
    );
    t.ok(
      cost.peakBytes >= cost.resultBytes - 1024 && cost.peakBytes <= PIECES_BYTES + copies * cost.resultBytes,
      `${cost.peakBytes} bytes for a result of ${cost.resultBytes}`,
    );
  });

t.test('LREM reads a run of large elements among small ones in pieces', async (t) => {
  const store = new Store();
  store.fill(['rpush', 'list'], 4000, (i) => [i >= 2000 && i < 2048 ? 'x'.repeat(MIB / 4) : `${i % 1000}`]);
  for (const count of ['0', '-5']) {
    const { peakBytes, reply } = store.costOf([['lrem', 'list', count, '500']]);
    t.equal(reply, ':4');
    t.ok(peakBytes < PIECES_BYTES + MIB, `${peakBytes} bytes`);
  }
});

t.test('a command reserves its temporary memory too', async (t) => {
  const { peakBytes, resultBytes } = large.costOf([['zunion', '2', 'za', 'zb']]);
  t.ok(peakBytes > 3 * resultBytes, `${peakBytes} bytes for a result of ${resultBytes}`);
});
