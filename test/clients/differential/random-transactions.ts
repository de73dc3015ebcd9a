/**
 * Random transactions on one key or on a few: commands between MULTI and EXEC, often with errors among them, and with or without
 * watched keys.
 */

import { keyIndexes } from '../../../src/gateway/redis/catalog/command.ts';
import { COMMANDS } from '../../../src/gateway/redis/commands/all.ts';
import type { Random } from '../../../src/ports/random.ts';
import { RequestArguments } from '../../../src/wire/resp/request-parser.ts';
import { isNeverSent } from './intended-differences.ts';
import { randomCommand } from './random-commands.ts';
import { anyCase, oneIn, pick, randomKey, randomValue } from './random-words.ts';

const COMMANDS_MAX = 12;
/** Without keys, but answered the same by both. */
const KEYLESS = /^(ping|echo|select|auth)$/;
/** Their replies may differ a little, which is looked at outside of transactions only. */
const INEXACT = /^(p?ttl|p?expiretime|object|memory)$/;

/** Commands in their order. After the last one the connection is in no transaction. */
export function randomTransaction(random: Random): Buffer[][] {
  const keys = Array.from({ length: pick(random, [1, 1, 2, 3, 5]) }, () => randomKey(random));
  const key = oneIn(random, 4) ? randomKey(random) : keys[0]!;
  const watching = oneIn(random, 3) ? [['WATCH', key, ...keys.slice(2)], ...between(random, key)] : [];
  const queued = Array.from({ length: random.below(COMMANDS_MAX) }, () => commandOn(random, keys));
  const odd = oneIn(random, 8)
    ? [pick(random, [['MULTI'], ['WATCH', key], ['UNWATCH'], ['GET'], ['FOO', 'x']])]
    : [];
  const end = pick(random, [['EXEC'], ['EXEC'], ['EXEC'], ['EXEC'], ['DISCARD'], ['EXEC', 'x'], ['RESET']]);
  // An earlier command may have left a key watched. Redis and a node differ in which writes without effect change it.
  const all = [['UNWATCH'], ...watching, [anyCase(random, 'MULTI')], ...queued, ...odd, end];
  return all.map((words) => words.map((word) => Buffer.from(word)));
}

/** What may change a watched key, or not. */
function between(random: Random, key: string | Buffer): (string | Buffer)[][] {
  return pick(random, [
    [],
    [],
    [['GET', key]],
    [['SET', key, randomValue(random)]],
    [['DEL', key]],
    [['COPY', key, randomKey(random), 'REPLACE']],
    [['RENAME', randomKey(random), key]],
    [['UNWATCH']],
  ]);
}

/** A command on some of these keys, whose reply must be the same byte for byte. */
export function commandOn(random: Random, keys: readonly Buffer[]): Buffer[] {
  for (;;) {
    const words = randomCommand(random);
    const name = words[0]!.toString('latin1').toLowerCase();
    const command = COMMANDS.find(words[0]!, 0, words[0]!.length);
    if (command === undefined ? !oneIn(random, 10) : INEXACT.test(name)) continue;
    const places = command === undefined ? [] : keyIndexes(command, RequestArguments.of(words));
    if (command !== undefined && places.length === 0 && !KEYLESS.test(name)) continue;
    for (const place of places) if (place < words.length) words[place] = pick(random, keys);
    if (!isNeverSent(words)) return words;
  }
}
