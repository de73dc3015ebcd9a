/** The forms of arguments that the library takes or refuses, on real nodes that run on a virtual clock. */
import { inspect } from 'node:util';
import t from 'tap';
import { KvError } from '../../src/base/errors.ts';
import { Cluster } from '../support/cluster.ts';
import { inLong } from '../support/long.ts';
import { methodNames } from './method-names.ts';
import { connected, outcome } from './on-cluster.ts';

const cluster = await Cluster.formed({ nodes: ['a'] });
const kv = await connected(cluster);
const see = (promise: Promise<unknown>) => outcome(cluster, promise);

t.test('objects, Maps and Sets work where pairs and arrays do, and scans have toArray', async (t) => {
  await see(kv.setCollection('h', { type: 'hash', value: new Map([['f', 'v']]) }));
  await see(kv.setCollection('z', { type: 'zset', value: [['m', 1]] }));
  await see(kv.setCollection('s', { type: 'set', value: new Set(['m']) }));
  const subscription = await cluster.until(kv.subscribe(new Set(['news'])));
  const cases: [() => Promise<unknown>, unknown][] = [
    [() => kv.setMany({ p1: '1', p2: '2' }), 2],
    [() => kv.setMany({}), 0],
    [() => kv.getMany(new Set(['p1', 'p2'])), ['1', '2']],
    [
      async () => (await kv.scan({ prefix: 'p', pageSize: 1 }).toArray()).map((e) => e.keyText).sort(),
      ['p1', 'p2'],
    ],
    [() => kv.hashScan('h').toArray(), [['f', 'v']]],
    [() => kv.sortedSetScan('z').toArray(), [['m', 1]]],
    [() => kv.setScan('s').toArray(), ['m']],
    [() => kv.eval('return KEYS[1] .. ARGV[1]', { keys: new Set(['k']), args: [7].values() }), 'k7'],
    [() => kv.publish('news', 'x'), 1],
  ];
  for (const [call, expected] of cases) t.strictSame(await see(call()), expected, String(call));
  subscription.close();
});

t.test('a plausible mistake is refused with its cause', async (t) => {
  const notAwaited = Promise.resolve({ a: '1' }) as never;
  const cases: [() => Promise<unknown>, RegExp][] = [
    [() => kv.getMany('ab' as never), /an array of keys.*not string/],
    [() => kv.setMany(['ab', 'cd'] as never), /a \[key, value\] pair, not string/],
    [() => kv.setMany(notAwaited), /not Promise/],
    [() => kv.hashSet('a', notAwaited), /not Promise/],
    [() => kv.set('a', notAwaited), /not Promise/],
    [() => kv.delete(['a'] as never), /not Array/],
    [() => kv.set('a', 'v', { ttlMs: '60' as never }), /not "60"/],
    [() => kv.increment('a', '5' as never), /not "5"/],
    [() => kv.changeCluster({ change: 'remove', names: 'n2' as never }), /an array of names/],
    [() => kv.planChange({ change: 'throttle', bytesPerSecond: 5n as never }), /bytesPerSecond .* bigint/],
    [() => kv.repair('a', { slot: 5n as never }), /slot .* bigint/],
    [() => kv.logLevel('a', { level: String as never }), /level .* function/],
    [() => kv.update('a', 'v' as never), /update requires a function/],
    [() => kv.setCollection('a', { type: 'hash', value: [[new Uint8Array(1), 'v']] as never }), /be strings/],
  ];
  for (const [call, cause] of cases)
    t.matchStrict(await see(call()), new RegExp(`^BAD_REQUEST: .*${cause.source}`), String(call));
  t.equal(await see(kv.exists('a')), false);
});

const NOT_FOR_APPLICATIONS = [
  ...['call', 'runCommand', 'runOperation', 'runRequest', 'targetOf', 'stopRenewals', 'learn', 'end'],
  'writeWhole',
  ...['top', 'space', 'pinTo', 'restoreStep', 'beginBackup', 'readParts', 'writeParts', 'compareAndExpire'],
  ...[
    'writeRevocably',
    'setBounded',
    'revoke',
    'setTogether',
    'getTogether',
    'existTogether',
    'usesMajorities',
    'beginIncrement',
    'tracePage',
  ],
];
const WRONG = inLong<unknown[]>([undefined, null, 5n, 'x', [null], {}], [null]);
const ARGUMENT_LISTS = [[], ['k'], [['k']], ['k', 'v'], ['k', 0, 1]].flatMap((first) =>
  WRONG.map((last) => [...first, last]),
);

async function invoke(target: object, name: string, args: unknown[]): Promise<void> {
  const result = await Reflect.get(target, name).apply(target, args);
  await result?.toArray?.();
  await result?.close?.();
}

t.test('no method answers a wrong argument with anything but a KvError', async (t) => {
  const raw: string[] = [];
  const sweep = async (names: string[], run: (name: string, args: unknown[]) => Promise<void>) => {
    for (const name of names.filter((each) => each !== 'close' && !NOT_FOR_APPLICATIONS.includes(each)))
      await cluster.until(
        Promise.all(
          ARGUMENT_LISTS.map((args) =>
            run(name, args).catch((error: unknown) => {
              if (!(error instanceof KvError) || error.code === 'INTERNAL')
                raw.push(`${name} ${inspect(args)}: ${error}`);
            }),
          ),
        ),
      );
  };
  await sweep(methodNames(kv), (name, args) => invoke(kv, name, args));
  const discarded = new KvError('ABORTED', 'no commit is needed', { definite: true });
  await sweep(await cluster.until(kv.transaction(methodNames)), (name, args) =>
    kv.transaction((tx) => invoke(tx, name, args).then(() => Promise.reject(discarded))),
  );
  t.strictSame(raw, []);
});
