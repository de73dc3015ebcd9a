/** Which deletes become events, and what each reader sees of them. */
import t from 'tap';
import { latin1 } from '../../src/base/bytes.ts';
import type { EventsReport } from '../../src/base/cluster-event.ts';
import { storedKey } from '../../src/base/databases.ts';
import { FROM_FRAME } from '../../src/base/origin.ts';
import { DeleteWatch } from '../../src/monitoring/events/delete-watch.ts';
import { EventHistory } from '../../src/monitoring/events/event-history.ts';
import { eventFor, mergeEvents } from '../../src/monitoring/events/merge-events.ts';
import type { ServiceSession } from '../../src/service/session.ts';
import { PASSWORD, SecuredRig } from '../gateway/redis/secured-rig.ts';
import { RecordedLog } from '../storage/fixtures/recorded-log.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';
import { openSession } from '../support/sessions.ts';

const MINUTE = 60;
const keysOf = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}${i}`);
/** A name without a digit. */
const wordOf = (n: number) => String(n).replace(/\d/g, (digit) => 'abcdefghij'[Number(digit)]!);

function watched(nodeCount = 1) {
  let nowMs = 0;
  const clock = { wallMs: () => nowMs, monotonicMs: () => nowMs };
  const log = new RecordedLog();
  const nodes = keysOf('n', nodeCount).map((name) => {
    const history = new EventHistory(clock, log);
    return {
      name,
      history,
      watch: new DeleteWatch({ name, clock, log, history, memberCount: () => nodeCount }),
    };
  });
  let requests = 0;
  const remove = (prefix: string, count = 1, host = 'h', elapsedMs = 0) =>
    nodes[requests++ % nodeCount]!.watch.add(
      { user: 'app', host, address: `${host}:1`, name: '' },
      { count, prefix },
      elapsedMs,
    );
  return {
    log,
    remove,
    removeEach(keys: readonly string[], host?: string) {
      for (const key of keys) remove(key, 1, host);
    },
    run(seconds: number, everySecond?: (second: number) => void) {
      for (let second = 0; second < seconds; second++) {
        everySecond?.(second);
        nowMs += 1000;
        for (const { watch } of nodes) watch.onTick(nowMs);
      }
    },
    /** Each as its second and its text from the host on. */
    events() {
      for (const { watch } of nodes) watch.review();
      return mergeEvents(new Map(nodes.map(({ name, history }) => [name, history.events]))).map((event) => {
        const { at, text } = eventFor(event, () => true);
        return `${at / 1000} ${text.replace(/^user app at |, through [n\d, ]+/g, '')}`;
      });
    },
  };
}

const ORDERS = keysOf('shop:order:', 391);
const ALL_ORDERS = 'h:1 deleted 391 keys with the prefix "shop:order:"';
const STEADY =
  'h:1 deleted 6,000 keys with the prefix "session:" in 9m 59s; the deletes then continued, and were no longer counted';
const inDatabase = (database: number, key: string) => latin1(storedKey(database, Buffer.from(key)));

type Story = readonly [name: string, play: (rig: ReturnType<typeof watched>) => void, ...events: string[]];
const STORIES: readonly Story[] = [
  ['99 keys are no event', ({ removeEach }) => removeEach(keysOf('a:', 99))],
  ['a trickle is no event', ({ run, remove }) => run(60 * MINUTE, (i) => i % 2 || remove(`a:${i}`))],
  ['one large request', ({ remove }) => remove('shop:order:', 391), `0 ${ALL_ORDERS}`],
  [
    'a long transaction has the time of its start',
    ({ run, remove }) => run(200, (i) => i === 100 && remove('shop:order:', 391, 'h', 90_000)),
    `10 ${ALL_ORDERS} in 1m 30s`,
  ],
  [
    'a slow loop is one event',
    ({ run, removeEach }) => run(196, (i) => removeEach(ORDERS.slice(2 * i, 2 * i + 2))),
    `0 ${ALL_ORDERS} in 3m 15s`,
  ],
  [
    'large and small pages add up',
    ({ remove }) => {
      for (const count of [20, 130, 5, 230, 6]) remove('shop:order:', count);
    },
    `0 ${ALL_ORDERS}`,
  ],
  [
    'a repeated mistake is an event again',
    ({ run, removeEach }) => run(20, (i) => i % 10 || removeEach(ORDERS)),
    `0 ${ALL_ORDERS}`,
    `10 ${ALL_ORDERS}`,
  ],
  [
    'keys that are each a family of their own add up',
    ({ removeEach }) => removeEach(Array.from({ length: 500 }, (_, i) => `user:${wordOf(i)}:cart`)),
    '0 h:1 deleted 500 keys with the prefix "user:"',
  ],
  [
    'a steady application is one event, and hides neither another family, nor a large request',
    ({ run, remove, removeEach }) =>
      run(7 * 60 * MINUTE, (i) => {
        removeEach(keysOf('session:', 10));
        if (i === 5000) removeEach(ORDERS);
        if (i === 6000) remove('session:', 100);
      }),
    `0 ${STEADY}`,
    `5000 ${ALL_ORDERS}`,
    '6000 h:1 deleted 100 keys with the prefix "session:"',
  ],
  [
    'a frequent job is ten events, and a much larger run is another',
    ({ run, remove }) =>
      run(7 * 60 * MINUTE, (i) => i % 300 || remove('shop:order:', i === 9000 ? 2000 : 391)),
    ...Array.from({ length: 10 }, (_, i) => `${300 * i} ${ALL_ORDERS}`),
    '9000 h:1 deleted 2,000 keys with the prefix "shop:order:"',
  ],
  [
    'the host that deleted most is named',
    ({ removeEach }) => {
      removeEach(ORDERS.slice(0, 20), 'web');
      removeEach(ORDERS.slice(20), 'laptop');
    },
    '0 laptop and other hosts deleted 391 keys with the prefix "shop:order:"',
  ],
  [
    'a prefix is escaped, and ends with a whole character',
    ({ remove }) => remove(latin1(Buffer.from('é\x1b[2J\n\u202e"é').subarray(0, -1)), 100),
    '0 h:1 deleted 100 keys with the prefix "é\\u001b[2J\\n\\u202e\\""',
  ],
  [
    'a database is named',
    ({ remove }) => remove(inDatabase(3, 'a:'), 100),
    '0 h:1 deleted 100 keys with the prefix "a:" in database 3',
  ],
  [
    'keys of several databases have no prefix',
    ({ remove }) => remove(inDatabase(3, '').slice(0, -1), 100),
    '0 h:1 deleted 100 keys',
  ],
];

t.test('unusual bursts of deletes are events', async (t) => {
  for (const [name, play, ...expected] of STORIES) {
    const rig = watched();
    play(rig);
    t.strictSame(rig.events(), expected, name);
  }
});

t.test('the parts of a loop over nine nodes add up', async (t) => {
  const { removeEach, events } = watched(9);
  removeEach(keysOf('few:', 99));
  removeEach(ORDERS);
  t.strictSame(events(), [`0 ${ALL_ORDERS}`]);
});

t.test("a node's share of a burst is neither an event nor a line in the audit log", async (t) => {
  const { log, remove, run, events } = watched(4);
  remove('few:', 25);
  run(10);
  t.strictSame([events(), log.lines], [[], []]);
  remove('shop:order:', 391);
  run(10);
  t.strictSame([events(), log.lines], [[`10 ${ALL_ORDERS}`], ['warn deleted many keys']]);
});

t.test('every way to delete is counted once, and only a reader of the keys sees their prefix', async (t) => {
  const rig = await SecuredRig.formed(['a', 'b', 'c']);
  const { cluster, admin } = rig;
  const sessionOf = async (node: string, user = 'default', password = PASSWORD) => {
    const session = openSession(cluster.machine(node).node!.host!, FROM_FRAME, 'app:1');
    await cluster.until(session.access.logIn(user, Buffer.from(password)));
    return session;
  };
  const lastText = async (reader: ServiceSession) => {
    const { events }: EventsReport = await cluster.until(reader.events({}));
    return events.findLast(({ kind }) => kind === 'delete')?.text;
  };
  const [native, reader] = [await sessionOf('a'), await sessionOf('b')];
  const each = (keys: string[], remove: (key: Buffer) => Promise<unknown>) =>
    cluster.until(Promise.all(keys.map((key) => remove(Buffer.from(key)))));
  const script = "for _, key in ipairs(redis.call('keys', ARGV[1])) do redis.call('del', key) end";
  const ways: Record<string, (keys: string[]) => Promise<unknown>> = {
    unlink: (keys) => admin.run('UNLINK', ...keys),
    script: () => admin.run('EVAL', script, '0', 'script:*'),
    multi: (keys) => rig.pipeline(admin, 'MULTI', ...keys.map((key) => `DEL ${key}`), 'EXEC'),
    pipeline: (keys) => rig.pipeline(admin, ...keys.map((key) => `DEL ${key}`)),
    getdel: (keys) => rig.pipeline(admin, ...keys.map((key) => `GETDEL ${key}`)),
    sequence: (keys) =>
      each(keys, (key) => native.execute(key, { op: 'sequence', operations: [{ op: 'delete' }] })),
    exact: (keys) => each(keys, (key) => native.remove(key)),
    plain: (keys) => each(keys, (key) => native.write(key, undefined)),
  };
  for (const [way, remove] of Object.entries(ways)) {
    const keys = keysOf(`${way}:`, 110);
    await admin.run('MSET', ...keys.slice(5).flatMap((key) => [key, 'v']));
    await remove(keys);
    t.matchStrict(
      await lastText(reader),
      new RegExp(`^user default at \\S+ deleted 105 keys with the prefix "${way}:", through a$`),
    );
  }
  for (const [name, pattern, seesPrefix] of [
    ['owner', '~pl*', true],
    ['partial', '~plain:1*', false],
    ['writer', '%W~*', false],
  ] as const) {
    await rig.user(name, `+@all ${pattern}`);
    const text = await lastText(await sessionOf('a', name, `secret-of-${name}`));
    t.equal(
      text,
      `user default at app:1 deleted 105 keys${seesPrefix ? ' with the prefix "plain:"' : ''}, through a`,
    );
  }
});

t.test('a forwarded transaction counts for its client, on the node that received it', async (t) => {
  const cluster = await Cluster.formed();
  const hostOf = (node: string) => cluster.machine(node).node!.host!;
  const script = "redis.call('incr', KEYS[1]) redis.call('set', KEYS[2], 1) redis.call('del', KEYS[2])";
  const work = async (node: string): Promise<void> => {
    const client = await RespClient.open(cluster, node);
    for (const key of keysOf(`${node}:`, 100)) await client.ask('EVAL', script, '2', 'contended', key);
  };
  await cluster.until(Promise.all(cluster.names.map(work)));
  t.ok(cluster.names.some((node) => hostOf(node).service.transactionCounters.forwarded > 0));
  const { events } = await cluster.until(openSession(hostOf('a'), FROM_FRAME, 'app:1').events({}));
  t.strictSame(
    events.flatMap(
      ({ text }) => /deleted (\d+) keys with the prefix "(\w):".*, through \2$/.exec(text)?.[1] ?? [],
    ),
    ['100', '100', '100'],
  );
});
