/** Checks the expected answers against a real Redis, and compares the libraries that are written in TypeScript on random inputs. */

import { encode } from '@msgpack/msgpack';
import t from 'tap';
import { latin1Bytes } from '../../src/base/bytes.ts';
import type { ScriptValue } from '../../src/scripting/script.ts';
import { inWordsOfRedis70 } from '../clients/differential/later-wordings.ts';
import { RespClient } from '../clients/resp-client.ts';
import type { Reply } from '../clients/resp-reply.ts';
import { startRedis } from '../clients/servers.ts';
import { testWith } from '../clients/tools.ts';
import { fc } from '../support/fast-check.ts';
import { REDIS_ANSWERS } from './redis-answers.ts';
import { answer, SETUP, show } from './rig.ts';

function scriptValueOf(reply: Reply): ScriptValue {
  switch (reply.kind) {
    case 'null':
      return null;
    case 'boolean':
      return reply.value;
    case 'bulk':
      return reply.bytes;
    case 'integer':
      return BigInt(reply.text);
    case 'double':
      return { type: 'double', number: Number(reply.text) };
    case 'simple':
      return { type: 'status', text: reply.text };
    case 'error':
      return { type: 'error', text: reply.text };
    case 'bignum':
      return { type: 'bigNumber', text: reply.text };
    case 'verbatim':
      return {
        type: 'verbatim',
        format: reply.bytes.toString('latin1', 0, 3),
        text: reply.bytes.toString('latin1', 4),
      };
    case 'array':
      return reply.items.map(scriptValueOf);
    case 'map':
    case 'set':
      return { type: reply.kind, items: reply.items.map(scriptValueOf) };
    default:
      throw new Error(`a script returned a ${reply.kind}`);
  }
}

const number = fc.oneof(
  fc.double({ noNaN: true, noDefaultInfinity: true }),
  fc.maxSafeInteger(),
  fc.integer({ min: -70_000, max: 70_000 }),
  fc.integer().map((n) => n / 64),
  fc.integer({ min: 1e13, max: 1e14 }).map((n) => n * 10 + 5),
);
const numberText = number.map(String);
const integerText = fc
  .oneof(fc.maxSafeInteger(), fc.integer({ min: -300, max: 300 }), fc.constant(0))
  .map(String);
const joined = (...pieces: string[]) =>
  fc.array(fc.constantFrom(...pieces), { maxLength: 8 }).map((list) => list.join(''));
const json = fc.jsonValue({ maxDepth: 3 });
const JSON_PIECES = [
  '{',
  '}',
  '[',
  ']',
  ':',
  ',',
  '"',
  '"a"',
  ' ',
  '1',
  '-',
  '.5',
  'e3',
  'true',
  'null',
  '\\n',
  '\\',
  '\\u00e9',
  '\\ud83d',
  '\\ude00',
  'x',
  '\xff',
];

/** Each script with its ARGV in Latin-1. */
const PROPERTIES: [script: string, argv: fc.Arbitrary<string[]>][] = [
  [
    // Redis 7.0 passes a number to a command with more digits than later versions, so only its value is compared.
    `return {tostring(tonumber(redis.call('echo', ARGV[1] + 0)) == ARGV[1] + 0), cjson.encode(ARGV[1] + 0), cmsgpack.pack(ARGV[1] + 0)}`,
    fc.tuple(numberText),
  ],
  [
    'return string.format(ARGV[1], ARGV[2], 7)',
    fc.tuple(fc.stringMatching(/^a?%[-+ #0]{0,3}\d?(\.\d?)?[diuxXo](%%|%s)?$/), integerText),
  ],
  [
    `return string.format('%.17g', tonumber(ARGV[1], ARGV[2]) or -1)`,
    fc.tuple(fc.stringMatching(/^ ?-?(0x)?[0-9a-f]{1,18} ?$/), fc.constantFrom('2', '16', '36')),
  ],
  [
    'return cjson.encode(cjson.decode(ARGV[1]))',
    fc.tuple(json.map((value) => Buffer.from(JSON.stringify(value)).toString('latin1'))),
  ],
  ['return cjson.encode(cjson.decode(ARGV[1]))', fc.tuple(joined(...JSON_PIECES))],
  [
    'local j = cjson.new() j.encode_number_precision(ARGV[2] % 16) return j.encode(ARGV[1] + 0)',
    fc.tuple(numberText, integerText),
  ],
  [
    'local j = cjson.new() j.decode_invalid_numbers(false) return j.encode(j.decode(ARGV[1]))',
    fc.tuple(joined(...'- + 0 1 x . e inf NaN ['.split(' '))),
  ],
  [
    'return cmsgpack.pack(cmsgpack.unpack(ARGV[1]))',
    fc.tuple(json.map((value) => Buffer.from(encode(value)).toString('latin1'))),
  ],
  [
    `local t = {} for _, f in ipairs{'band', 'bor', 'bxor', 'lshift', 'rshift', 'arshift', 'rol', 'ror', 'bnot', 'bswap', 'tobit', 'tohex'} do
       t[#t + 1] = bit[f](ARGV[1], ARGV[2] % 40 - 20) end return t`,
    fc.tuple(numberText, integerText),
  ],
  [
    `local n = ARGV[2] local s = struct.pack(ARGV[1], n, n, n, n, n, n, n, n) return {s, struct.unpack(ARGV[1], s)}`,
    fc.tuple(joined(...'< > ! !2 x b B h H l L T i I i3 I6 c1 s f d'.split(' ')), integerText),
  ],
];

await testWith(t, ['redis-server'], 'Redis gives the same answers', async (t) => {
  const redis = await RespClient.open(t, (await startRedis(t)).addresses[0]!);
  for (const words of [['HELLO', '3'], ...SETUP]) await redis.command(...words);
  const ask = async (script: string, argv: Uint8Array[] = []) =>
    show(scriptValueOf(await redis.command('EVAL', latin1Bytes(script), '0', ...argv)));

  for (const [script, expected] of Object.values(REDIS_ANSWERS).flat())
    t.equal(await ask(script), inWordsOfRedis70(expected), script);

  for (const [script, arbitrary] of PROPERTIES) {
    const differences = [];
    for (const texts of await fc.sample(arbitrary, { numRuns: 500 })) {
      const argv = texts.map(latin1Bytes);
      const [ours, theirs] = [answer(script, argv), await ask(script, argv)];
      if (ours !== theirs) differences.push({ texts, ours, theirs });
    }
    t.strictSame(differences.slice(0, 3), [], script);
  }
});
