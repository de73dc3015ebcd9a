/** The compiler checks this file: it rejects calls that are certain to fail, and accepts every form that may work. */
import type { BytesLike } from '../../src/base/bytes.ts';
import type {
  ExpireOptions,
  KvClient,
  ListOptions,
  ScanOptions,
  SetOptions,
} from '../../src/client/index.ts';

export async function rejected(kv: KvClient, text: string) {
  // @ts-expect-error a string is no list of keys
  await kv.getMany('ab');
  // @ts-expect-error a string is no list of keys
  await kv.setUnion(text);
  // @ts-expect-error a string is no list of keys
  await kv.transaction((tx) => tx.getMany('ab'));
  // @ts-expect-error a number is no key
  await kv.getMany([1]);
  // @ts-expect-error a string is no list of fields
  await kv.hashGetMany('h', 'ab');
  // @ts-expect-error no expiry
  await kv.expire('k', {});
  // @ts-expect-error no expiry
  await kv.hashExpire('h', 'f', { if: 'NX' });
  // @ts-expect-error two expiries
  await kv.expire('k', { ttlMs: 1, expiresAtMs: 2 });
  // @ts-expect-error two expiries
  await kv.set('k', 'v', { ttlMs: 1, expiresAtMs: 2 });
  // @ts-expect-error two expiries
  await kv.update('k', () => 'v', { ttlMs: 1, expiresAtMs: 2 });
  // @ts-expect-error two expiries
  await kv.transaction((tx) => tx.set('k', 'v', { ttlMs: 1, expiresAtMs: 2 }));
  // @ts-expect-error an unknown option
  await kv.set('k', 'v', { ttlMs: 1, ttl: 2 });
  // @ts-expect-error an unknown option
  await kv.expire('k', { ttlMs: 1, ttl: 2 });
  // @ts-expect-error a collection has no text
  for await (const { valueText } of kv.scan({ values: true, anyType: true })) valueText.trim();
  // @ts-expect-error no values were requested
  for await (const { valueText } of kv.list()) valueText.trim();
}

interface Extended extends SetOptions {
  readonly label?: string;
}

export async function accepted<Generic extends ExpireOptions, Keys extends Iterable<string>>(
  kv: KvClient,
  given: {
    set: Extended;
    expire: ExpireOptions;
    generic: Generic;
    keys: Keys;
    oneOrMany: string | string[];
    indexed: Record<string, number>;
  },
  either: { ttlMs: number } | { expiresAtMs: number },
  maybe: number | undefined,
) {
  await kv.getMany(given.keys);
  await kv.getMany(given.oneOrMany);
  await kv.hashGetMany('h', given.oneOrMany);
  await kv.transaction((tx) => tx.getMany(given.oneOrMany));
  await kv.getMany([]);
  await kv.getMany(['a', new Uint8Array(1)]);
  await kv.getMany(JSON.parse('[]'));
  await kv.getMany(...([['a']] as Parameters<KvClient['getMany']>));
  await kv.getMany(new Map<string, number>().keys());
  await kv.set('k', 'v', {});
  await kv.set('k', 'v', given.set);
  await kv.set('k', 'v', given.generic);
  await kv.set('k', 'v', given.indexed);
  await kv.set('k', 'v', either);
  await kv.set('k', 'v', { ...given.set, ttlMs: 1 });
  await kv.set('k', 'v', { ttlMs: maybe, expiresAtMs: maybe });
  await kv.set('k', 'v', { ttlMs: 1, expiresAtMs: undefined });
  await kv.set('k', 'v', maybe ? { ttlMs: 1 } : { expiresAtMs: 2 });
  await kv.set('k', 'v', maybe ? { ttlMs: 1 } : undefined);
  await kv.update<string>('k', () => 'v', { ttlMs: maybe, expiresAtMs: maybe });
  await kv.expire('k', { ttlMs: 1 });
  await kv.expire('k', { expiresAtMs: 1, if: 'GT' });
  await kv.expire('k', { ttlMs: maybe });
  await kv.expire('k', given.expire);
  await kv.expire('k', given.generic);
  await kv.expire('k', given.indexed);
  await kv.expire('k', either);
  await kv.expire('k', JSON.parse('{}'));
  await kv.expire(...(['k', given.expire] as Parameters<KvClient['expire']>));
  await kv.set(...(['k', 'v', given.set] as Parameters<KvClient['set']>));
  await kv.expire.bind(kv)('k', given.expire);
  const expire: (key: string, options: ExpireOptions) => Promise<boolean> = kv.expire;
  const mock: Pick<KvClient, 'expire'> = { expire };
  await mock.expire('k', either);
  for await (const { valueText } of kv.scan({ values: true })) valueText.trim();
  for (const { value, version } of await kv.list({ values: true }).toArray()) value.at(version.time);
}

export function mocks(kv: KvClient, scan: ScanOptions, list: ListOptions): Partial<KvClient> {
  const [scanned, listed] = [kv.scan(scan), kv.list(list)];
  const original = kv.scan.bind(kv);
  kv.scan = (...args) => original(...args);
  kv.scan = (options = {}) => (options.prefix ? scanned : original(options));
  return {
    scan: () => scanned,
    list: (options) => (options?.reverse ? listed : kv.list(options)),
    getMany: async (keys) => [...keys].map(String),
    setUnion: async (keys: Iterable<BytesLike>) => [...keys].map(String),
  };
}
