/**
 * Random transactions on one key, as a node offers them: commands between MULTI and EXEC, often enough with errors among them, and
 * the key watched or not.
 */

import { keyIndexes } from '../../../src/gateway/redis/command.js';
import { COMMANDS } from '../../../src/gateway/redis/commands/all.js';
import type { Random } from '../../../src/ports/random.js';
import { RequestArguments } from '../../../src/wire/resp/request-parser.js';
import { isNeverSent } from './intended-differences.js';
import { randomCommand } from './random-commands.js';
import { anyCase, oneIn, pick, randomKey, randomValue } from './random-words.js';

const COMMANDS_MAX = 12;
/** Without keys, but answered the same by both. */
const KEYLESS = /^(ping|echo|select|auth)$/;
/** Their replies may differ a little, which is looked at outside of transactions only. */
const INEXACT = /^(p?ttl|p?expiretime|object|memory)$/;

/** Commands in their order. After the last one the connection is in no transaction. */
export function randomTransaction(random: Random): Buffer[][] {
  const key = randomKey(random);
  const watching = oneIn(random, 3) ? [['WATCH', key], ...between(random, key)] : [];
  const queued = Array.from({ length: random.below(COMMANDS_MAX) }, () => commandOn(random, key));
  const odd = oneIn(random, 8)
    ? [pick(random, [['MULTI'], ['WATCH', key], ['UNWATCH'], ['GET'], ['FOO', 'x']])]
    : [];
  const end = pick(random, [['EXEC'], ['EXEC'], ['EXEC'], ['EXEC'], ['DISCARD'], ['EXEC', 'x'], ['RESET']]);
  // A command before may have left another key watched, which a node refuses.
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
    [['UNWATCH']],
  ]);
}

function commandOn(random: Random, key: string | Buffer): Buffer[] {
  for (;;) {
    const words = randomCommand(random);
    const name = words[0]!.toString('latin1').toLowerCase();
    const command = COMMANDS.find(words[0]!, 0, words[0]!.length);
    if (command === undefined ? !oneIn(random, 10) : INEXACT.test(name)) continue;
    const places = command === undefined ? [] : keyIndexes(command, RequestArguments.of(words));
    if (command !== undefined && places.length === 0 && !KEYLESS.test(name)) continue;
    for (const place of places) if (place < words.length) words[place] = Buffer.from(key);
    if (!isNeverSent(words)) return words;
  }
}
