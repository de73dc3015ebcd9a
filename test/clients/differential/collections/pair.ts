/** Sends the same commands to Redis and to a node, and lists the replies that differ. */
import type { Test } from 'tap';
import { encodeCommand, type RespClient } from '../../resp-client.ts';
import { type Reply, show } from '../../resp-reply.ts';
import { openAs, type Protocol } from '../../suite/tables.ts';
import { isRefusedInScripts, normalized } from './differences.ts';

/** In Latin-1. */
export type Words = readonly string[];

/** How the commands of a case are sent: each by itself, together in MULTI, or each from a script. */
export type Mode = 'plain' | 'multi' | 'script';

export interface Step {
  readonly words: Words;
  /** The commands whose replies the reply consists of, if it is not the command's own. */
  readonly inner?: { readonly isList: boolean; readonly commands: readonly Words[] };
}

const SHOWN_MAX = 300;
const DIFFERENCES_MAX = 40;

export class Pair {
  readonly redis: RespClient;
  readonly quoral: RespClient;
  readonly protocol: Protocol;
  /** Whether both servers keep all hashes and sorted sets in a compact form, so that their order must be the same. */
  areSmall = false;

  private constructor(redis: RespClient, quoral: RespClient, protocol: Protocol) {
    this.redis = redis;
    this.quoral = quoral;
    this.protocol = protocol;
  }

  /** Empties both servers. */
  static async open(t: Test, redis: string, quoral: string, protocol: Protocol): Promise<Pair> {
    const pair = new Pair(await openAs(t, redis, protocol), await openAs(t, quoral, protocol), protocol);
    await Promise.all([pair.redis.command('FLUSHALL'), pair.quoral.command('FLUSHALL')]);
    return pair;
  }

  /** A script gets its keys from ARGV unless they are given, and so makes the node find them. */
  stepsOf(given: readonly Words[], mode: Mode, keys: Words = []): Step[] {
    const commands = given
      .filter((words) => mode !== 'script' || !isRefusedInScripts(words))
      .flatMap((words) => [...consumerCreations(words), words]);
    if (mode === 'script') {
      const script = `redis.setresp(${this.protocol}) return redis.pcall(unpack(ARGV))`;
      return commands.map((words) => ({
        words: ['eval', script, String(keys.length), ...keys, ...words],
        inner: { isList: false, commands: [words] },
      }));
    }
    if (mode === 'plain') return commands.map((words) => ({ words }));
    const queued = commands.map((words) => ({ words }));
    return [{ words: ['multi'] }, ...queued, { words: ['exec'], inner: { isList: true, commands } }];
  }

  /** Sends the steps in one pipeline. */
  async differences(steps: readonly Step[]): Promise<string[]> {
    const bytes = Buffer.concat(steps.map(({ words }) => encodeWords(words)));
    const [theirs, ours] = await Promise.all(
      [this.redis, this.quoral].map((client) => {
        client.send(bytes);
        return client.replies(steps.length);
      }),
    );
    return steps
      .flatMap((step, i) => compare(step, theirs![i]!, ours![i]!, this.areSmall))
      .slice(0, DIFFERENCES_MAX);
  }
}

/** `''` is the empty word. */
export function wordsOf(line: string): string[] {
  return line.split(' ').map((word) => (word === "''" ? '' : word));
}

/** Redis 7.0 creates a consumer only once it gets an entry. */
function consumerCreations(words: Words): Words[] {
  const lower = words.map((word) => word.toLowerCase());
  if (/^x(auto)?claim$/.test(lower[0]!)) return [['xgroup', 'createconsumer', ...words.slice(1, 4)]];
  const [group, streams] = [lower.lastIndexOf('group'), lower.indexOf('streams')];
  if (lower[0] !== 'xreadgroup' || group < 0 || streams < 0) return [];
  const keys = words.slice(streams + 1, streams + 1 + (words.length - streams - 1) / 2);
  return keys.map((key) => ['xgroup', 'createconsumer', key, ...words.slice(group + 1, group + 3)]);
}

function encodeWords(words: Words): Buffer {
  return encodeCommand(words.map((word) => Buffer.from(word, 'latin1')));
}

function compare({ words, inner }: Step, theirs: Reply, ours: Reply, areSmall: boolean): string[] {
  if (
    inner?.isList === true &&
    'items' in theirs &&
    'items' in ours &&
    theirs.items.length === ours.items.length
  )
    return inner.commands.flatMap((words, i) =>
      compare({ words }, theirs.items[i]!, ours.items[i]!, areSmall),
    );
  const command = inner?.isList === false ? inner.commands[0]! : words;
  const [expected, actual] = [
    show(normalized(command, theirs, true, areSmall)),
    show(normalized(command, ours, false, areSmall)),
  ];
  if (expected === actual) return [];
  const name = `${inner?.isList === false ? 'in a script: ' : ''}${command.join(' ')}`;
  const from = Math.max(
    0,
    [...expected].findIndex((character, i) => character !== actual[i]) - SHOWN_MAX / 2,
  );
  return [
    [name, `Redis ${expected.slice(from)}`, `Quoral ${actual.slice(from)}`]
      .map((text) => text.slice(0, SHOWN_MAX))
      .join(' => '),
  ];
}
