/**
 * What the library must know to send a command on collections: whether it only reads, and where its keys are. Any name
 * that is not listed is sent as a write to one key. The node checks the name and the arguments.
 */
import type { KeyPositions } from '../collections/key-positions.js';

export const READ_COMMANDS: ReadonlySet<string> = new Set(
  [
    'hexists hget hgetall hkeys hlen hmget hrandfield hscan hstrlen hvals',
    'lindex llen lpos lrange',
    'scard sdiff sinter sintercard sismember smembers smismember srandmember sscan sunion',
    'zcard zcount zdiff zinter zintercard zlexcount zmscore zrandmember zrange zrangebylex zrangebyscore zrank',
    'zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion',
  ].flatMap((names) => names.split(' ')),
);

const GROUPS: readonly (readonly [KeyPositions, names: string])[] = [
  [{ last: -1 }, 'sdiff sdiffstore sinter sinterstore sunion sunionstore'],
  [{ last: 2 }, 'lmove rpoplpush smove zrangestore'],
  [{ countAt: 1 }, 'lmpop sintercard zdiff zinter zintercard zmpop zunion'],
  [{ countAt: 2 }, 'zdiffstore zinterstore zunionstore'],
];

export const SEVERAL_KEYS: ReadonlyMap<string, KeyPositions> = new Map(
  GROUPS.flatMap(([positions, names]) => names.split(' ').map((name) => [name, positions] as const)),
);

/** Their reply begins with the key from which they popped. */
export const REPLIES_WITH_KEY: readonly string[] = ['lmpop', 'zmpop'];
