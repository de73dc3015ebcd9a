/** The order in which reservations are granted, and when they end. */
import t from 'tap';
import { type Grant, Reservations } from '../../src/service/reservations.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

function rig() {
  const clock = new VirtualClock();
  const reservations = new Reservations(clock, (key) => Buffer.from(key).readUIntBE(0, key.length));
  const grants = new Map<string, Grant>();
  return {
    clock,
    reservations,
    grants,
    /** Each letter of `keys` is a key. */
    reserve(name: string, keys: string, ageMs = 0): void {
      const bytes = [...keys].map((key) => Buffer.from(key));
      void reservations.reserve(bytes, ageMs).then((grant) => grants.set(name, grant));
    },
    commit: (name: string, work = async () => {}) => reservations.use(grants.get(name)?.reservation, work),
    async granted(): Promise<string[]> {
      await clock.settle();
      return [...grants].filter(([, grant]) => grant.reservation !== undefined).map(([name]) => name);
    },
  };
}

t.test('the oldest waiter goes first, and younger ones do not overtake it on a free key', async (t) => {
  const { reserve, commit, granted, grants } = rig();
  reserve('holder', 'aa');
  reserve('young', 'ab', 10);
  reserve('old', 'ba', 20);
  reserve('youngest', 'b');
  reserve('unrelated', 'c');
  t.strictSame(await granted(), ['holder', 'unrelated']);
  for (const [done, next] of [
    ['holder', 'old'],
    ['old', 'young'],
    ['young', 'youngest'],
  ] as const) {
    await commit(done);
    t.equal((await granted()).at(-1), next);
  }
  t.strictSame([grants.get('unrelated')?.waited, grants.get('old')?.waited], [false, true]);
});

t.test('a waiter is told to ask again, which unblocks those behind it', async (t) => {
  const { reserve, granted, grants, clock } = rig();
  reserve('holder', 'a');
  reserve('waiter', 'ab');
  await clock.advanceAsync(100);
  reserve('behind', 'b');
  await clock.advanceAsync(150);
  t.strictSame([await granted(), grants.get('waiter')], [['holder', 'behind'], { waited: true }]);
});

t.test('an unused reservation expires, but one in use lasts until its commit ends', async (t) => {
  const { reserve, commit, granted, clock } = rig();
  reserve('abandoned', 'a');
  reserve('slow', 'b');
  await granted();
  const failing = () =>
    new Promise<void>((_, reject) => clock.setTimer(1100, () => reject(new Error('lost'))));
  const failed = t.rejects(commit('slow', failing), /lost/);
  await clock.advanceAsync(900);
  reserve('after abandoned', 'a');
  reserve('after slow', 'b');
  await clock.advanceAsync(150);
  t.strictSame((await granted()).slice(2), ['after abandoned']);
  await clock.advanceAsync(50);
  t.strictSame((await granted()).slice(3), ['after slow']);
  await failed;
});

t.test('memory is bounded, and is free again after the reservations end', async (t) => {
  const { reservations, clock } = rig();
  const keys = Array.from({ length: 20_000 }, (_, i) => Uint8Array.of(i >> 8, i));
  await reservations.reserve(keys, 0);
  await t.rejects(reservations.reserve(keys, 0), { code: 'BUSY' });
  await clock.advanceAsync(1000);
  t.equal((await reservations.reserve(keys, 0)).waited, false);
});
