/**
 * The map that Redis Cluster clients see: equal ranges of Redis's 16,384 slots, one for each node, in the order of their names.
 *
 * It only spreads clients and work, because every node serves every key. It says nothing about where a key is stored.
 */
import { latin1Bytes } from '../../base/bytes.ts';
import { crc32 } from '../../base/crc32.ts';
import { SLOT_COUNT } from '../../ring/slot.ts';

export const REDIS_SLOT_COUNT = 16_384;
const REDIS_SLOTS_PER_SLOT = REDIS_SLOT_COUNT / SLOT_COUNT;
const [OPEN_BRACE, CLOSE_BRACE] = [0x7b, 0x7d];
const CRC16_POLYNOMIAL = 0x1021;
const CRC16_TABLE = Uint16Array.from({ length: 256 }, (_, byte) => {
  let crc = byte << 8;
  for (let bit = 0; bit < 8; bit++) crc = crc & 0x8000 ? (crc << 1) ^ CRC16_POLYNOMIAL : crc << 1;
  return crc;
});

export interface MappedNode {
  readonly name: string;
  /** The advertised address of its cluster port. */
  readonly address: string;
}

/** The slots from `first` up to `end`. */
export interface SlotRange {
  readonly first: number;
  readonly end: number;
}

export interface Shard extends MappedNode {
  readonly redisSlots: SlotRange;
  /**
   * Its share of a command that clients send to every master, in Quoral's slots. It is the same fraction of the range as `redisSlots`,
   * because Glide tracks the progress of a scan by Redis slots.
   */
  readonly share: SlotRange;
}

export class SlotMap {
  readonly shards: readonly Shard[];
  /** A hash of the nodes, which is equal on all nodes that have this map. */
  readonly id: number;

  constructor(nodes: readonly MappedNode[]) {
    const sorted = nodes.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    const boundary = (i: number): number => Math.floor((i * SLOT_COUNT) / sorted.length);
    this.shards = sorted.map(({ name, address }, i) => {
      const [first, end] = [boundary(i), boundary(i + 1)];
      const redisSlots = { first: first * REDIS_SLOTS_PER_SLOT, end: end * REDIS_SLOTS_PER_SLOT };
      return { name, address, redisSlots, share: { first, end } };
    });
    const text = latin1Bytes(sorted.map(({ name, address }) => `${name} ${address}`).join('\n'));
    this.id = crc32(text) >>> 1;
  }

  shardNamed(name: string): Shard | undefined {
    return this.shards.find((shard) => shard.name === name);
  }

  /** Undefined if the map is empty. */
  ownerOf(redisSlot: number): Shard | undefined {
    return this.shards.find(({ redisSlots }) => redisSlot < redisSlots.end);
  }
}

export function isInRange({ first, end }: SlotRange, slot: number): boolean {
  return slot >= first && slot < end;
}

/** The bytes between the first `{` and the next `}`, if there are any. */
export function hashTagOf(key: Uint8Array): Uint8Array | undefined {
  const start = key.indexOf(OPEN_BRACE) + 1;
  const end = start === 0 ? 0 : key.indexOf(CLOSE_BRACE, start);
  return end > start ? key.subarray(start, end) : undefined;
}

/** The slot of Redis Cluster: the CRC-16/XMODEM of the key's hash tag, or else of the key. */
export function redisSlotOf(key: Uint8Array): number {
  let crc = 0;
  for (const byte of hashTagOf(key) ?? key) crc = ((crc << 8) & 0xffff) ^ CRC16_TABLE[(crc >> 8) ^ byte]!;
  return crc % REDIS_SLOT_COUNT;
}
