/** Redis clients that run transactions in an exploration, each on a connection of its own. */
import { parseReplies, type Reply } from '../clients/resp-reply.ts';
import { commandOf, type Exchange, type RedisForm, runOverRedis } from '../support/redis-program.ts';
import { encodeCommand } from '../support/resp-client.ts';
import { describeTransaction } from '../support/transaction-history.ts';
import { ACCOUNT, type Program } from '../support/transaction-program.ts';
import type { Site } from './site.ts';
import type { World } from './world.ts';

/** The keys of bank transfers. Other transactions use the keys of the plain requests. */
export const ACCOUNTS = [0, 1, 2].map((i) => `${ACCOUNT}${i}`);

/** Starts a transaction. If its node crashes, it never ends. @returns false if the node cannot take it now. */
export function startTransaction(world: World, site: Site, form: RedisForm, program: Program): boolean {
  if (!site.isServing || site.isStalled) return false;
  const record = world.histories.beginTransaction(`${form} at ${site.name}`);
  const text = `${record.by}: ${program.map((instruction) => commandOf(instruction).join(' ')).join(', ')}`;
  const command = { address: site.address };
  const end = (): void => void world.redis.waiting.delete(command);
  world.tell?.(text);
  world.redis.waiting.add(command);
  runOverRedis(form, program, connect(world, site, end), record)
    .then(() => world.tell?.(`${text} → ${record.error ?? describeTransaction(record)}`))
    .catch((error: Error) => world.holdings.blame(`${text}: ${error.message}`))
    .finally(end);
  return true;
}

function connect(world: World, site: Site, onEnd: () => void): Exchange {
  let received = Buffer.alloc(0);
  let expected: { readonly count: number; resolve(replies: readonly Reply[]): void };
  const write = (bytes: Uint8Array): boolean => {
    received = Buffer.concat([received, bytes]);
    const { replies } = parseReplies(received);
    if (replies.length === expected.count) expected.resolve(replies);
    return true;
  };
  const handler = world.network.accept(site.address, {
    remote: 'redis:0',
    bufferedBytes: 0,
    write,
    pause() {},
    resume() {},
    end: onEnd,
    destroy: onEnd,
  })!;
  return (commands) =>
    new Promise((resolve) => {
      received = Buffer.alloc(0);
      expected = { count: commands.length, resolve };
      handler.onData(Buffer.concat(commands.map((words) => encodeCommand(words))));
    });
}
