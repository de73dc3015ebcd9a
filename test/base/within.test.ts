import t from 'tap';
import { pause, within } from '../../src/ports/pause.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

t.test('a promise that settles in time is passed on, and leaves no timer', async (t) => {
  const clock = new VirtualClock();
  t.equal(await within(clock, 10, Promise.resolve('reply')), 'reply');
  await t.rejects(within(clock, 10, Promise.reject(new Error('refused'))), /refused/);
  await clock.settle();
  t.equal(clock.pendingTimers, 0);
});

t.test('a late promise gives undefined', async (t) => {
  const clock = new VirtualClock();
  const reply = pause(clock, 11).then(() => 'reply');
  const result = within(clock, 10, reply);
  await clock.advanceAsync(20);
  t.equal(await result, undefined);
});

t.test('a reply that waited in a socket during a stall is in time', async (t) => {
  const clock = new VirtualClock();
  const timers = t.capture(clock, 'setTimer', clock.setTimer);
  let receive!: (reply: string) => void;
  const reply = new Promise<string>((resolve) => {
    receive = resolve;
  });
  const result = within(clock, 10, reply);
  // The event loop runs its timers, then reads its sockets, and then runs the deferred calls.
  (timers.calls[0]!.args[1] as () => void)();
  receive('reply');
  await Promise.resolve();
  clock.runDeferred();
  t.equal(await result, 'reply');
});
