/** The signs of life on a link between two members. */
import t from 'tap';
import { HEARTBEAT_INTERVAL_MS, HEARTBEATS_PER_PONG } from '../../src/membership/heartbeat.ts';
import type { Frame } from '../../src/wire/frame.ts';
import { FLAG_UNANSWERED, PING, PONG } from '../../src/wire/message-type.ts';
import { writePing } from '../../src/wire/replica-messages.ts';
import { Cluster } from '../support/cluster.ts';
import { impostor } from '../support/impostor.ts';

t.test('one heartbeat in four requests a reply, and only those get one', async (t) => {
  const cluster = await Cluster.formed();
  cluster.crash('c');
  await cluster.run(50);
  const channel = (await cluster.until((await impostor(cluster)).connect()))!;
  const heard: string[] = [];
  const onFrame = ({ type, flags }: Frame): void => {
    if (type === PONG) heard.push('answer');
    if (type === PING) heard.push((flags & FLAG_UNANSWERED) === 0 ? 'question' : 'sign');
  };
  channel.consumer = { onFrame, onClosed: () => heard.push('closed') };
  const ping = (flags: number): void =>
    writePing(channel.outbox, 0, 0, 1, cluster.clock.wallMs(), false, flags);
  for (let i = 0; i < 3 * HEARTBEATS_PER_PONG; i++) {
    ping(FLAG_UNANSWERED);
    await cluster.run(HEARTBEAT_INTERVAL_MS);
  }
  const count = (kind: string): number => heard.filter((each) => each === kind).length;
  t.strictSame([count('question'), count('sign'), count('answer'), count('closed')], [3, 9, 0, 0]);
  ping(0);
  await cluster.run(100);
  t.equal(count('answer'), 1);
});
