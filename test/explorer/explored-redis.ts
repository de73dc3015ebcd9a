/**
 * Redis clients in an exploration. They only append, each on a connection of its own: a node forwards such commands to the key's first
 * replica when the key is contended, and retries them itself when that replica is slow.
 */
import { parseReplies, type Reply } from '../clients/resp-reply.ts';
import { markOf } from '../support/appends.ts';
import type { Answer } from '../support/frame-client.ts';
import { encodeCommand } from '../support/resp-client.ts';
import { answerText } from './frame-text.ts';
import type { Effect } from './requests.ts';
import type { Site } from './site.ts';
import type { World } from './world.ts';

export class ExploredRedis {
  /** The commands that have no reply yet, and the nodes that have them. */
  readonly waiting = new Set<{ readonly address: string }>();
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  /** @returns false if the node cannot take the command now. */
  append(site: Site, key: string, value: string): boolean {
    if (!site.isServing || site.isStalled) return false;
    const world = this.#world;
    const mark = markOf(value);
    const by = `a Redis client at ${site.name}`;
    const text = `${by}: APPEND ${key} ${mark}`;
    const effect = (_words: unknown, answer: Answer | undefined): Effect => ({
      kind: 'append',
      value: mark,
      ...(answer?.kind === 'result' ? { length: answer.body.length as number } : {}),
    });
    const answered = world.histories.begin(key, { effect }, [], by);
    const command = { address: site.address };
    const end = (): void => void this.waiting.delete(command);
    const write = (bytes: Uint8Array): boolean => {
      const answer = answerOf(parseReplies(Buffer.from(bytes)).replies[0]!);
      world.tell?.(`${text} → ${answerText(answer)}`);
      answered(answer);
      end();
      return true;
    };
    const connection = {
      remote: 'redis:0',
      bufferedBytes: 0,
      write,
      pause() {},
      resume() {},
      end,
      destroy: end,
    };
    world.tell?.(text);
    this.waiting.add(command);
    world.network.accept(site.address, connection)!.onData(encodeCommand(['APPEND', key, mark]));
    return true;
  }

  onCrash(address: string): void {
    for (const command of this.waiting) if (command.address === address) this.waiting.delete(command);
  }
}

function answerOf(reply: Reply): Answer {
  if (reply.kind === 'integer') return { kind: 'result', body: { length: Number(reply.text) } };
  if (reply.kind !== 'error') throw new Error(`APPEND was answered with a ${reply.kind}`);
  const { text } = reply;
  return {
    kind: 'error',
    code: text.split(' ')[0]!,
    message: text,
    definite: !text.endsWith('it may have happened'),
  };
}
