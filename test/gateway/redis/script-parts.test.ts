/** The script cache, its exchange with peers, and the pacing of compilations, each on its own. */

import t from 'tap';
import { latin1Bytes } from '../../../src/base/bytes.ts';
import { messageOf } from '../../../src/base/errors.ts';
import { Scripts } from '../../../src/gateway/redis/scripts/scripts.ts';
import { RoundTrips } from '../../../src/replication/round-trips.ts';
import { Stragglers } from '../../../src/replication/stragglers.ts';
import { WorkBudget } from '../../../src/scheduling/work-budget.ts';
import {
  POOL_BYTES_MAX,
  POOL_SCRIPTS_MAX,
  SCRIPT_BYTES_MAX,
  ScriptCache,
} from '../../../src/service/scripts/script-cache.ts';
import { SCRIPTS, SharedScripts } from '../../../src/service/scripts/shared-scripts.ts';
import type { Body } from '../../../src/wire/body.ts';
import { engine } from '../../scripting/rig.ts';
import { callOver, serveRpc } from '../../support/peer-rpcs.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const SOURCE = Uint8Array.of(1);
const shaOf = (source: Uint8Array) => String(source[0]).repeat(40);
const SHA = shaOf(SOURCE);
const stragglers = new Stragglers(new VirtualClock(), new RoundTrips());

function sharedWith(...calls: readonly (() => Promise<Body>)[]): SharedScripts {
  return new SharedScripts({
    shaOf,
    stragglers,
    peers: () =>
      calls.map((call, i) => ({ name: `n${i}`, call: callOver(call), replyTimes: { isStalled: false } })),
  });
}

t.test('each pool drops its least recently used scripts, by count and by size', async (t) => {
  const cache = new ScriptCache();
  cache.add({ sha: 'loaded', source: SOURCE }, 'evaluated');
  cache.add({ sha: 'loaded', source: SOURCE }, 'loaded');
  for (let i = 0; i <= POOL_SCRIPTS_MAX; i++) {
    cache.add({ sha: `${i}`, source: SOURCE }, 'evaluated');
    cache.get('0');
  }
  t.strictSame(
    ['loaded', '0', '1', '2'].map((sha) => cache.get(sha) !== undefined),
    [true, true, false, true],
  );
  t.strictSame([cache.count, cache.bytes, cache.evictions], [POOL_SCRIPTS_MAX + 1, POOL_SCRIPTS_MAX + 1, 1]);
  const source = new Uint8Array(SCRIPT_BYTES_MAX);
  for (let i = 0; i < 40; i++) cache.add({ sha: `large${i}`, source }, 'evaluated');
  t.equal(cache.bytes, POOL_BYTES_MAX + 1);
});

t.test('a miss takes the first correct source, whatever the other peers do', async (t) => {
  const wrong = async () => ({ source: Uint8Array.of(2) });
  const others = [wrong, () => Promise.reject(new Error('down')), async () => ({})];
  t.equal(await sharedWith(...others).find(SHA), undefined);
  const stalled = () => new Promise<never>(() => {});
  const shared = sharedWith(...others, stalled, async () => ({ source: SOURCE }));
  t.strictSame(await shared.find(SHA), { sha: SHA, source: SOURCE });
  t.equal(shared.cache.count, 1);
});

t.test('a flush is not undone by a reply in flight, and names a peer that did not confirm it', async (t) => {
  const shared = sharedWith(async () => ({ source: SOURCE }));
  const finding = shared.find(SHA);
  await shared.onRequest({ step: 'flush' });
  await finding;
  t.equal(shared.cache.count, 0);
  await t.rejects(sharedWith(() => Promise.reject(new Error('down'))).flush(), { message: /^n0 may still/ });
});

t.test('a malformed SCRIPTS is refused', async (t) => {
  const tooLarge = new Uint8Array(SCRIPT_BYTES_MAX + 1);
  for (const body of [
    {},
    { step: 'fetch' },
    { step: 'store', source: 'text' },
    { step: 'store', source: tooLarge },
  ])
    await t.rejects(serveRpc(sharedWith(), SCRIPTS.type, body), { code: 'BAD_REQUEST' });
});

t.test('slow compilations get a turn each, even if they fail, and do not delay a quick one', async (t) => {
  const clock = new VirtualClock();
  const scripts = new Scripts(engine, new WorkBudget(clock), { peers: () => [], stragglers });
  const slow = `local a return ${'a or '.repeat(2500)}`;
  const endings: string[] = [];
  const compile = async (source: string): Promise<void> => {
    try {
      await scripts.fromSource(latin1Bytes(source));
      endings.push('compiled');
    } catch (error) {
      endings.push(/unexpected symbol/.test(messageOf(error)) ? 'invalid' : messageOf(error));
    }
  };
  for (const source of [`${slow}a +`, `${slow}a`, `${slow}a +`]) void compile(source);
  await compile('return 1');
  t.strictSame(endings, ['invalid', 'compiled']);
  await clock.runUntil(clock.monotonicMs() + 10_000, () => endings.length > 2);
  t.equal(endings.length, 3);
  await clock.runUntil(clock.monotonicMs() + 10_000, () => endings.length > 3);
  t.strictSame(endings.slice(2), ['compiled', 'invalid']);
});
