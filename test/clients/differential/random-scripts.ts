/** Random commands wrapped in a script, on one key or on a few, which it declares or not. */
import { createHash } from 'node:crypto';
import type { Random } from '../../../src/ports/random.ts';
import { commandOn } from './random-transactions.ts';
import { oneIn, pick, randomKey } from './random-words.ts';

const COMMANDS_MAX = 6;

/** The commands to send, in order. */
export function randomScript(random: Random): (string | Buffer)[][] {
  const keys = Array.from({ length: pick(random, [1, 1, 2, 3]) }, () => randomKey(random));
  const declared = oneIn(random, 3) ? keys.slice(0, random.below(keys.length)) : keys;
  const commands = Array.from({ length: 1 + random.below(COMMANDS_MAX) }, () => commandOn(random, keys));
  const rest = [
    `${declared.length}`,
    ...declared,
    ...commands.flatMap((words) => [`${words.length}`, ...words]),
  ];
  const source = sourceOf(pick(random, ['call', 'pcall', 'pcall']), pick(random, [2, 3]));
  const suffix = oneIn(random, 6) ? '_RO' : '';
  const sent = oneIn(random, 2)
    ? [[`EVAL${suffix}`, source, ...rest]]
    : [
        ['SCRIPT', 'LOAD', source],
        [`EVALSHA${suffix}`, createHash('sha1').update(source).digest('hex'), ...rest],
      ];
  // Redis and a node differ in which writes without effect change a key that is still watched.
  return oneIn(random, 4) ? [['UNWATCH'], ['MULTI'], ...sent, commandOn(random, keys), ['EXEC']] : sent;
}

/** Runs the commands in ARGV, each of which follows its number of words. */
function sourceOf(call: string, protocol: number): string {
  return `redis.setresp(${protocol})
    local replies, at = {}, 1
    while ARGV[at] do
      local last = at + ARGV[at]
      replies[#replies + 1] = { redis.${call}(unpack(ARGV, at + 1, last)) }
      at = last + 1
    end
    return replies`;
}
