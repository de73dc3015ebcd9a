/** What clients do. */
import type { SeededRandom } from '../../../src/base/seeded-random.ts';
import { majority } from '../../../src/membership/config/cluster-config.ts';
import { pickWeighted } from '../../simulation/weighted.ts';
import { PLAIN_REQUESTS, REQUESTS } from '../requests.ts';
import type { World } from '../world.ts';
import { REPLICAS_MAX } from './changes.ts';
import { type Offer, offerAt, type StepKind } from './step-kind.ts';

function offerIdle(this: StepKind, world: World, offers: Offer[]): void {
  for (const { name, isIdle } of world.clients.values()) if (isIdle) offers.push(offerAt(this, '', [name]));
}

function atSomeNode(world: World, { words }: Offer, random: SeededRandom): string[] {
  const sites = [...world.sites.keys()];
  return [...words, sites[random.below(sites.length)]!];
}

/** `request 1 a k0 set v7`: client 1 asks a. */
export const request: StepKind = {
  name: 'request',
  weight: 4,
  offer: offerIdle,
  draw(world, offer, random) {
    const kind = pickWeighted(world.options.isAtomic ? REQUESTS : PLAIN_REQUESTS, random);
    const key = world.keys[random.below(world.keys.length)]!;
    const read = world.lastRead(offer.words[0]!, key);
    const where = [...atSomeNode(world, offer, random), key];
    if (kind.needsRead === true && read === undefined) return [...where, 'get'];
    const w = majority(world.options.isChanging ? REPLICAS_MAX : 3);
    return [...where, kind.name, ...kind.draw(random, world.newValue(), read, w)];
  },
  take: (world, [client, where, key, kind, ...words]) => world.request(client!, where!, key!, kind!, words),
};

/** `scan 1 a`: client 1 asks a which keys there are. */
export const scan: StepKind = {
  name: 'scan',
  weight: 0.5,
  offer: offerIdle,
  draw: atSomeNode,
  take: (world, [client, where]) => world.scan(client!, where!),
};

/** Redis commands that chance has in flight at once. */
const REDIS_COMMANDS_MAX = 4;

/** `redis a k0 v7`: a Redis client appends through a. */
export const redis: StepKind = {
  name: 'redis',
  weight: 1,
  offer(world, offers) {
    if (world.options.isAtomic && world.redis.waiting.size < REDIS_COMMANDS_MAX)
      offers.push(offerAt(this, '', []));
  },
  draw: (world, offer, random) => [
    ...atSomeNode(world, offer, random),
    world.keys[random.below(world.keys.length)]!,
    world.newValue(),
  ],
  take: (world, [where, key, value]) => world.redis.append(world.site(where!), key!, value!),
};
