/** A node's event history, the log lines that enter it, and the merge of several histories. */
import t from 'tap';
import type { PeerLink } from '../../src/links/peer-link.ts';
import { EventHistory, HISTORY_MAX, type RecordedEvent } from '../../src/monitoring/events/event-history.ts';
import { EventLog } from '../../src/monitoring/events/event-log.ts';
import { mergeEvents, selectEvents } from '../../src/monitoring/events/merge-events.ts';
import { OutageEvents, type OutageEventsOptions } from '../../src/node/background/outage-events.ts';
import { RecordedLog } from '../storage/fixtures/recorded-log.ts';

async function opened(text = '') {
  const time = { nowMs: 1000 };
  const file = {
    text,
    isFull: false,
    saves: 0,
    read: async () => file.text,
    replace: async (next: string) => {
      if (file.isFull) throw new Error('ENOSPC');
      file.saves++;
      file.text = next;
    },
  };
  const history = new EventHistory(
    { wallMs: () => time.nowMs, monotonicMs: () => time.nowMs },
    new RecordedLog(),
  );
  await history.open(file);
  const tick = async () => {
    await new Promise(setImmediate);
    time.nowMs += 1000;
    history.onTick();
    await new Promise(setImmediate);
  };
  const texts = () => history.events.map(({ text }) => text);
  return { time, file, history, tick, texts, log: new EventLog('n1', new RecordedLog(), history) };
}

t.test(
  'marked lines, errors and changes by users are events; other lines and the fields of errors are not',
  async (t) => {
    const { log, texts } = await opened();
    const by = { user: 'ann', from: 'h:1' };
    log.info('peer connected');
    log.warn('disconnected a client');
    log.info('this node is stopping: it received SIGTERM', { event: 'stop' });
    log.audit('n2 is down: no heartbeat', { event: 'down', member: 'n2' });
    log.info('the cluster has finished moving data', { event: 'config', member: null });
    log.error('storage failed', { event: 'storage', error: 'EIO' });
    log.error('corrupt record found', { key: 'secret', error: 'in secret' });
    log.audit('administrative action', { action: 'acl|setuser', name: 'bob', rules: '~secret:*', ...by });
    log.audit('administrative action', { action: 'client|kill', ...by });
    t.strictSame(texts(), [
      'n1 is stopping: it received SIGTERM',
      'n2 is down: no heartbeat',
      'the cluster has finished moving data',
      'n1: storage failed (EIO)',
      'n1: corrupt record found',
      'user ann at h:1 created or changed the user bob, through n1',
    ]);
  },
);

t.test('a burst of errors is counted, but not across a change of state', async (t) => {
  const { log, history } = await opened();
  for (const message of ['x', 'y', 'x', 'x']) log.error(message);
  log.info('s', { event: 'storage' });
  log.info('s', { event: 'storage' });
  log.error('x');
  t.strictSame(
    mergeEvents(new Map([['n1', history.events]])).map(({ text }) => text),
    ['n1: x (3 times)', 'n1: y', 'n1: s', 'n1: s', 'n1: x'],
  );
});

t.test('a flood of one kind is bounded, keeps the other kinds, and causes one save a second', async (t) => {
  const { log, history, file, tick, texts } = await opened();
  log.warn('this node crashed', { event: 'crash' });
  for (let i = 0; i < 2 * HISTORY_MAX; i++) log.info(`${i} ${'x'.repeat(1000)}`, { event: 'config' });
  await tick();
  t.strictSame([history.events.length, texts()[0], file.saves], [HISTORY_MAX, 'n1 crashed', 2]);
  t.strictSame((await opened(file.text)).texts(), texts());
});

t.test('events of a full disk are saved when it has room, and damage costs only its own line', async (t) => {
  const { log, file, tick } = await opened();
  file.isFull = true;
  for (const message of ['a', 'b\n\u009b\u202e', 'c']) log.warn(message, { event: 'shortage' });
  await tick();
  file.isFull = false;
  await tick();
  t.notMatchStrict(file.text, /[\u009b\u202e]/);
  const damaged = `\0\0\nnull\n{"at":"x"}\n${file.text.slice(0, -5)}`;
  t.strictSame((await opened(damaged)).texts(), ['n1: a', 'n1: b\n\u009b\u202e']);
});

t.test('an event that several members recorded appears once', async (t) => {
  const event = (at: number, kind: string, text: string): RecordedEvent => ({
    at: at * 1000,
    kind,
    severity: 'info',
    text,
  });
  const merged = mergeEvents(
    new Map([
      [
        'a',
        [
          event(1, 'down', 'c is down: x'),
          event(5, 'down', 'c is down: y'),
          event(9, 'excusal', 'c was excused'),
        ],
      ],
      ['b', [event(2, 'down', 'c is down: z'), event(100, 'down', 'c is down: w')]],
      ['c', [event(9000, 'excusal', 'c was excused')]],
    ]),
  );
  t.strictSame(
    merged.map(({ at, text, seenBy }) => `${at / 1000} ${text} ${seenBy}`),
    ['1 c is down: x a,b', '5 c is down: y a', '9 c was excused a,c', '100 c is down: w b'],
  );
  t.strictSame(selectEvents(merged, { limit: 1 }), { events: merged.slice(3), hasMore: true });
  t.strictSame(selectEvents(merged, { since: 5000 }), { events: merged.slice(1), hasMore: false });
});

t.test(
  'a peer counts as disconnected once for each absence, and never for a freeze of this node',
  async (t) => {
    // `up` is a new connection, and a number is a tick that is so many seconds late.
    for (const [steps, expected] of [
      ['0 up 0 up 0 up', 3],
      ['0 up up up 3 up', 2],
      ['0 60 up up 0 up', undefined],
      ['0 sleep up up 60 0', undefined],
      ['0 up 0 sleep up 60', 1],
    ] as const) {
      let [nowMs, isAsleep] = [0, false];
      const link = { name: 'b', isLive: true, isHeard: true } as PeerLink;
      const events = new OutageEvents({
        clock: { monotonicMs: () => nowMs },
        coordinator: { placement: { epoch: 0 } },
        peers: { links: () => [link] },
        detection: { view: () => ({ state: 'alive' }) },
        log: new RecordedLog(),
      } as unknown as OutageEventsOptions);
      for (const step of steps.split(' ')) {
        nowMs += step === 'sleep' ? 60_000 : 100;
        if (step === 'sleep') isAsleep = true;
        else if (step === 'up') events.onLinkUp(link);
        else {
          if (!isAsleep) nowMs += 1000 * Number(step);
          events.onTick(nowMs, 1000 * Number(step));
        }
      }
      t.equal(events.dropsOf(link)?.count, expected, steps);
    }
  },
);
