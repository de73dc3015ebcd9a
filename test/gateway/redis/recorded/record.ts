/** `node dist/test/gateway/redis/recorded/record.js FILE ...` rewrites recordings with the replies of the `redis-server` on the PATH. */
import { writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import t from 'tap';
import { RespClient } from '../../../clients/resp-client.ts';
import { type Reply, show } from '../../../clients/resp-reply.ts';
import { startRedis } from '../../../clients/servers.ts';
import { EVENTS, linesOf, play } from './recording.ts';

async function messagesBeforePong(subscriber: RespClient): Promise<Reply[]> {
  const messages = [await subscriber.command('PING')];
  while (!show(messages.at(-1)!).startsWith('["pong"')) messages.push(await subscriber.reply());
  return messages.slice(0, -1);
}

for (const path of process.argv.slice(2))
  t.test(path, async (t) => {
    const address = (await startRedis(t)).addresses[0]!;
    const client = await RespClient.open(t, address);
    const subscriber = await RespClient.open(t, address);
    await subscriber.command('PSUBSCRIBE', EVENTS);
    const [, name, version] = /"server", "(\w+)", "version", "(.+?)"/.exec(
      show(await client.command('HELLO')),
    )!;
    const server = {
      ask: (words: string[]) => client.command(...words),
      sleep: (ms: number) => setTimeout(ms),
      takeEvents: () => messagesBeforePong(subscriber),
    };
    const lines = await play(server, linesOf(path));
    writeFileSync(path, `# Recorded from ${name} ${version}\n${lines.join('\n')}\n`);
  });
