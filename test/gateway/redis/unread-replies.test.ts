/** How much a client may ask for before it reads. */
import t from 'tap';
import { Rig, type RigClient } from './rig.ts';

const MIB = 1024 * 1024;

/** Whether it is answered though so much waits for it. */
async function isAnswered(client: RigClient, unreadBytes: number): Promise<boolean> {
  client.connection.bufferedBytes = unreadBytes;
  return (await client.line('PING')) === '+PONG\r\n';
}

t.test('a whole pipeline is answered before anything is read', async (t) => {
  const client = new Rig().connect();
  t.ok(await isAnswered(client, 60 * MIB));
  t.notOk(await isAnswered(client, 64 * MIB));
  client.connection.bufferedBytes = 0;
  client.session.onDrain();
  t.equal(await client.line('ECHO a'), '+PONG\r\n$1\r\na\r\n', 'what waited comes when it has read');
});

t.test('the limit on unread replies per client shrinks when their total is high', async (t) => {
  const rig = new Rig();
  const clients = [1, 2, 3].map(() => rig.connect());
  for (const client of clients) {
    client.connection.bufferedBytes = 50 * MIB;
    client.session.memory.measureSent();
  }
  const [late] = clients;
  t.notOk(await isAnswered(late!, 50 * MIB));
  const modest = rig.connect();
  t.ok(await isAnswered(modest, 60_000));
});
