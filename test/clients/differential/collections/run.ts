/** Runs cases on both servers, and compares the keys that they leave. */
import type { Test } from 'tap';
import { RealCluster } from '../../../support/real-cluster.ts';
import { fixedSeeds } from '../../../support/seeds.ts';
import { FIXTURES } from './cases.ts';
import { type Mode, type Pair, type Step, type Words, wordsOf } from './pair.ts';

const { QUORAL_DIFFERENTIAL_SEED: GIVEN } = process.env;
export const SEEDS = GIVEN === undefined ? fixedSeeds('differential').slice(0, 1) : [Number(GIVEN)];
export const NODE_OPTIONS = ['--storage', 'memory', '--max-collection-size', '2MiB'];

/** Returns the type, the expiry and the contents of each key. The sort depends on no locale, because it compares digests.
 * With an argument, it keeps the order of the hashes that Redis has in a compact form. */
const DUMP = `
  local all = {}
  for i, key in ipairs(KEYS) do
    local kind = redis.call('type', key).ok
    local items = {}
    if kind == 'string' then items = {redis.call('get', key)}
    elseif kind == 'list' then items = redis.call('lrange', key, 0, -1)
    elseif kind == 'stream' then items = redis.call('xinfo', 'stream', key, 'full', 'count', 0)
    elseif kind == 'zset' then
      items = redis.call('zrange', key, 0, -1, 'withscores')
      for j = 2, #items, 2 do items[j] = string.format('%.17g', tonumber(items[j]) + 0) end
    elseif kind == 'set' then
      for j, member in ipairs(redis.call('smembers', key)) do items[j] = redis.sha1hex(member) end
      table.sort(items)
    elseif kind == 'hash' then
      local flat = redis.call('hgetall', key)
      for j = 1, #flat / 2 do items[j] = redis.sha1hex(flat[2 * j - 1] .. '=' .. flat[2 * j]) end
      if not ARGV[1] or redis.call('object', 'encoding', key) ~= 'listpack' then table.sort(items) end
    end
    all[i] = {key, kind, math.min(1, redis.call('ttl', key)), items}
  end
  return all`;

export function dumpOf(keys: Words, areSmall = false): Step {
  const inner = { isList: true, commands: keys.map((key) => ['afterwards:', key]) };
  return { words: ['eval_ro', DUMP, String(keys.length), ...keys, ...(areSmall ? ['ordered'] : [])], inner };
}

/** Creates the keys of all cases with an expiry, runs the cases, and dumps the keys. */
function stepsOfCases(pair: Pair, cases: readonly string[], mode: Mode): Step[] {
  const parts = cases.map((text, number) => {
    const own = (line: string): Words => wordsOf(line.replaceAll('@', `${number}@`));
    const keys = [...new Set(text.match(/@\w+/g))];
    const setup = keys.flatMap((key) =>
      key in FIXTURES ? [...FIXTURES[key]!.split('; '), `expireat ${key} 4000000000`] : [],
    );
    const ownKeys = keys.flatMap(own);
    return { ownKeys, setup: setup.map(own), steps: pair.stepsOf(text.split('; ').map(own), mode, ownKeys) };
  });
  return [
    ...pair.stepsOf(
      parts.flatMap(({ setup }) => setup),
      'plain',
    ),
    ...parts.flatMap(({ steps }) => steps),
    dumpOf(
      parts.flatMap(({ ownKeys }) => ownKeys),
      pair.areSmall,
    ),
  ];
}

export async function compareCases(t: Test, pair: Pair, cases: readonly string[], mode: Mode): Promise<void> {
  t.strictSame(await pair.differences(stepsOfCases(pair, cases, mode)), [], `RESP${pair.protocol}, ${mode}`);
}

/** One node, on which even the fixtures are trees. */
export async function startWithTinyPages(t: Test): Promise<RealCluster> {
  const cluster = await RealCluster.empty(t);
  const node = await cluster.add({ name: 'n1', options: NODE_OPTIONS });
  node.start('as before', { QUORAL_FOUNDER_WAIT: '0', QUORAL_TEST_PAGE_BYTES: '4' });
  await node.serves();
  await cluster.agree();
  return cluster;
}

/** With its subcommand, as in `xinfo|stream`. */
export function nameOf([name, subcommand]: Words): string {
  return name === 'xinfo' || name === 'xgroup' ? `${name}|${subcommand}` : name!;
}
