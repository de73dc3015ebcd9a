import t from 'tap';
import { ClientScheduler } from '../../src/gateway/client-scheduler.ts';
import type { Clock } from '../../src/ports/clock.ts';

/** An event loop whose callbacks take time. */
class Loop implements Pick<Clock, 'monotonicMs' | 'defer'> {
  nowMs = 0;
  #deferred: (() => void)[] = [];

  monotonicMs(): number {
    return this.nowMs;
  }

  defer(callback: () => void): void {
    this.#deferred.push(callback);
  }

  turn(): void {
    for (const callback of this.#deferred.splice(0)) callback();
  }
}

function turnsOf(loop: Loop): ClientScheduler {
  return new ClientScheduler(loop as unknown as Clock);
}

t.test('a client never waits in a lightly loaded turn', async (t) => {
  const loop = new Loop();
  const turns = turnsOf(loop);
  for (let i = 0; i < 100; i++) {
    t.notOk(turns.mustWait);
    loop.nowMs += 15;
    t.notOk(turns.mustWait);
    loop.turn();
  }
});

t.test('once the share of a turn is used, clients wait in order and learn their delay', async (t) => {
  const loop = new Loop();
  const turns = turnsOf(loop);
  const served: [name: string, waitedMs: number][] = [];
  const serve = (name: string) => (waitedMs: number) => {
    served.push([name, waitedMs]);
    loop.nowMs += 12;
  };
  t.notOk(turns.mustWait);
  loop.nowMs = 30;
  t.ok(turns.mustWait);
  for (const name of ['a', 'b', 'c']) turns.wait(serve(name));
  loop.turn();
  t.strictSame(served, [
    ['a', 0],
    ['b', 12],
  ]);
  t.ok(turns.mustWait, 'no client overtakes a waiting one');
  loop.turn();
  loop.turn();
  t.strictSame(served.at(-1), ['c', 24]);
  loop.turn();
  t.notOk(turns.mustWait);
});
