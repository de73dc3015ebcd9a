/**
 * Replaces `dns.lookup`, so that tests decide when and how each name resolves. No query leaves the process. Like libuv
 * with its default pool, the mock runs two lookups at a time, queues the others in order, and cancels none.
 */
import dns, { type LookupOptions } from 'node:dns';
import { isIP } from 'node:net';

const THREADS = 2;

type Callback = (error: Error | null, address?: unknown, family?: number) => void;

export interface MockDns {
  /** The names that were passed to `dns.lookup`, in order. */
  readonly asked: string[];
  restore(): void;
}

/** @param answer resolves with the addresses of a name, separated by spaces, or with undefined if the lookup fails. */
export function mockDns(answer: (host: string) => Promise<string | undefined>): MockDns {
  const original = dns.lookup;
  const asked: string[] = [];
  const queue: (() => Promise<void>)[] = [];
  let running = 0;
  const startQueued = (): void => {
    if (running === THREADS || queue.length === 0) return;
    running++;
    void queue.shift()!().then(() => {
      running--;
      startQueued();
    });
  };
  const lookup = (host: string, ...rest: [Callback] | [LookupOptions, Callback]): void => {
    // Node answers for an IP address itself.
    if (isIP(host) !== 0) return Reflect.apply(original, dns, [host, ...rest]);
    const [options, done] = rest.length === 1 ? [{}, rest[0]] : rest;
    asked.push(host);
    queue.push(async () => {
      const all = (await answer(host))?.split(' ').map((address) => ({ address, family: isIP(address) }));
      if (all === undefined)
        process.nextTick(
          done,
          Object.assign(new Error(`getaddrinfo EAI_AGAIN ${host}`), { code: 'EAI_AGAIN' }),
        );
      else if (options.all === true) process.nextTick(done, null, all);
      else process.nextTick(done, null, all[0]!.address, all[0]!.family);
    });
    startQueued();
  };
  Object.assign(dns, { lookup });
  return { asked, restore: () => Object.assign(dns, { lookup: original }) };
}
