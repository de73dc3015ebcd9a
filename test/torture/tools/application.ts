/**
 * The application whose data a tool moves. It repeats each write on a Redis that no tool touches, the model, and compares the sides
 * with that. Its connections bypass the proxy.
 */
import type { Random } from '../../../src/ports/random.ts';
import { differingKeys, dump, send } from '../../cli/migration/rig.ts';
import { encodeCommand, RespClient } from '../../clients/resp-client.ts';
import { until } from '../../process/program.ts';

export type Side = 'cluster' | 'redis';
export type Store = Side | 'model';

export interface Write {
  readonly database: number;
  readonly command: readonly [name: string, key: string, ...rest: string[]];
}

/** How every key and every value begins. */
export const KEY = 'key:';
export const VALUE = 'value:';

const KEYS = 120;
const DATABASES = [0, 1];
const KEYS_SHOWN = 3;

type Writer = (key: string, value: string) => Write['command'];
const set: Writer = (key, value) => ['SET', key, value];
/** A key keeps its type. Most are strings, which tools store in another way than collections. */
const WRITERS: readonly Writer[] = [
  set,
  set,
  set,
  set,
  (key, value) => ['SET', key, value, 'EX', '3600'],
  (key, value) => ['HSET', key, 'field', value],
  (key, value) => ['RPUSH', key, value],
  (key, value) => ['SADD', key, value],
  (key, value) => ['ZADD', key, '1', value],
];

export class Application {
  readonly #addresses: Readonly<Record<Store, string>>;
  readonly #random: Random;
  /** Keys with a failed write, which may take effect at any time. They are not compared. */
  readonly #uncertain = new Set<string>();
  #generation = 0;

  constructor(addresses: Readonly<Record<Store, string>>, random: Random) {
    this.#addresses = addresses;
    this.#random = random;
  }

  /** False if so many writes have failed that a comparison shows little. */
  get isConclusive(): boolean {
    return this.#uncertain.size < KEYS / 2;
  }

  /** A write for every key. Its value tells the calls apart. */
  allKeys(): Write[] {
    const generation = ++this.#generation;
    return Array.from({ length: KEYS }, (_, i) => ({
      database: DATABASES[i % DATABASES.length]!,
      command: WRITERS[i % WRITERS.length]!(`${KEY}${i}`, `${VALUE}${generation}.${i}`),
    }));
  }

  /** Of {@link allKeys}, the strings without a TTL. */
  plainStrings(): Write[] {
    return this.allKeys().filter((_, i) => WRITERS[i % WRITERS.length] === set);
  }

  /** Changes about a third of the keys, and deletes another third. */
  changes(): Write[] {
    return this.allKeys().flatMap((write): Write[] => {
      const deletion: Write = { ...write, command: ['DEL', write.command[1]] };
      return [[], [write], [deletion]][this.#random.below(3)]!;
    });
  }

  async clear(...stores: Store[]): Promise<void> {
    for (const store of stores) await send(this.#addresses[store], [['FLUSHALL']]);
  }

  /** Sends each write once to each store. */
  async write(writes: readonly Write[], ...stores: Store[]): Promise<void> {
    await Promise.all(
      stores.flatMap((store) => DATABASES.map((database) => this.#writeTo(store, database, writes))),
    );
  }

  /** @returns how the side differs from the model, if it does. */
  async difference(side: Side): Promise<string | undefined> {
    const expected = await dump(this.#addresses.model, DATABASES);
    const found = await until(`${side} can be read`, () => dump(this.#addresses[side], DATABASES));
    const keys = differingKeys(expected, found).filter((key) => !this.#uncertain.has(key));
    if (keys.length === 0) return undefined;
    const examples = keys.slice(0, KEYS_SHOWN).map((key) => {
      const [right, wrong] = [expected, found].map(({ contents }) => contents.get(key) ?? 'absent');
      return right === wrong ? `${key} has another expiry` : `${key} is ${wrong}, and should be ${right}`;
    });
    return [`wrong keys in ${side}: ${keys.length}`, ...examples].join('\n    ');
  }

  async #writeTo(store: Store, database: number, writes: readonly Write[]): Promise<void> {
    const commands = writes.filter((write) => write.database === database).map(({ command }) => command);
    if (commands.length === 0) return;
    const client = await RespClient.connect(this.#addresses[store]);
    try {
      await client.command('SELECT', database);
      client.send(Buffer.concat(commands.map((words) => encodeCommand(words))));
      for (const [, key] of commands) {
        // A node may close the connection after an indeterminate write.
        const reply = await client.reply().catch(() => undefined);
        if (reply === undefined || reply.kind === 'error') this.#uncertain.add(`${database}/${key}`);
      }
    } finally {
      client.close();
    }
  }
}
