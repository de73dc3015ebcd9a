/** A client-side cache that relies on the order of replies and invalidations, as rueidis does. */
import { type Reply, show } from '../../../clients/resp-reply.ts';
import type { RespClient } from '../../../support/resp-client.ts';
import { send } from './rig.ts';

export const READ_FORMS = ['get', 'mget', 'multi', 'script'] as const;

export class CachingClient {
  /** Values as `show` prints them. Each read makes a new object. */
  readonly cache = new Map<string, { readonly value: string }>();
  readonly connection: RespClient;
  readonly mode: string;
  /** For each outstanding reply, the key whose value it ends with. */
  readonly #awaited: (string | undefined)[] = [];

  constructor(connection: RespClient, mode: string) {
    this.connection = connection;
    this.mode = mode;
    connection.onReply = (reply) => this.#onReply(reply);
  }

  read(key: string, form: (typeof READ_FORMS)[number]): void {
    if (this.cache.has(key) || this.#awaited.includes(key)) return;
    const lines = {
      get: [`GET ${key}`],
      mget: [`MGET other ${key}`],
      multi: ['MULTI', `PTTL ${key}`, `GET ${key}`, 'EXEC'],
      script: [`EVAL return(redis.call('get',ARGV[1])) 0 ${key}`],
    }[form];
    this.run(this.mode === 'OPTIN' ? ['CLIENT CACHING YES', ...lines] : lines, key);
  }

  run(lines: readonly string[], cachedKey?: string): void {
    if (this.connection.isClosed) return;
    this.#awaited.push(...lines.slice(1).map(() => undefined), cachedKey);
    send(this.connection, lines);
  }

  #onReply(reply: Reply): void {
    const last = 'items' in reply ? reply.items.at(-1)! : reply;
    if (reply.kind !== 'push') {
      const key = this.#awaited.shift();
      if (key !== undefined && last.kind !== 'error') this.cache.set(key, { value: show(last) });
    } else if ('items' in last) for (const key of last.items) this.cache.delete(JSON.parse(show(key)));
    else this.cache.clear();
  }
}
