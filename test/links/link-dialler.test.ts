/** A link's own dial, while the link accepts the peer's connection. */
import t from 'tap';
import type { LinkNode } from '../../src/links/link-context.ts';
import { LinkDialler } from '../../src/links/link-dialler.ts';
import { Flusher } from '../../src/wire/outbox.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

t.test('a dial that connects after the link is up has ended, and does not time out later', async (t) => {
  const clock = new VirtualClock();
  const calls: string[] = [];
  const connects: ((connection: unknown) => void)[] = [];
  const network = {
    connect: (_address: string, _handler: unknown, onConnect: () => void) => connects.push(onConnect),
  };
  let isDown = true;
  const dialler = new LinkDialler({ clock, network, flusher: new Flusher(clock) } as unknown as LinkNode, {
    configuredAddress: () => 'b:7400',
    needsConnection: () => isDown,
    onConnected: () => calls.push('connected'),
    onFailed: () => calls.push('failed'),
    onTimeout: () => calls.push('timed out'),
    onUnknownAddress: () => calls.push('unknown address'),
  });
  dialler.dial();
  isDown = false;
  dialler.onLinkUp();
  connects[0]!({ destroy: () => calls.push('destroyed') });
  isDown = true;
  t.notOk(dialler.isDialling);
  t.ok(dialler.redirect('b:7400'), 'no dial is on its way to that address');
  dialler.checkTimeout(clock.monotonicMs() + 60_000);
  t.strictSame(calls, ['destroyed']);
});
