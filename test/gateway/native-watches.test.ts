/** The watches of a native connection, between a scripted service and a scripted socket. */

import t from 'tap';
import { toBytes } from '../../src/base/bytes.ts';
import { definite } from '../../src/base/errors.ts';
import type { WatchEvent, WatchSink } from '../../src/features/notify/watch/events.ts';
import { ConnectionMemory } from '../../src/gateway/connection-memory.ts';
import type { OpenWatch } from '../../src/gateway/native/watches.ts';
import { NativeWatches } from '../../src/gateway/native/watches.ts';
import type { Connection } from '../../src/ports/network.ts';
import { MemoryBudget } from '../../src/scheduling/memory/budget.ts';
import { type Body, decodeBody, encodeBody } from '../../src/wire/body.ts';
import { FrameConnection } from '../../src/wire/frame-connection.ts';
import { FrameDecoder } from '../../src/wire/frame-decoder.ts';
import { WATCH } from '../../src/wire/message-type.ts';
import { Flusher } from '../../src/wire/outbox.ts';
import { CONNECTION_WATCHES_MAX } from '../../src/wire/watch-event.ts';
import { RecordedLog } from '../storage/fixtures/recorded-log.ts';
import { VirtualClock } from '../support/virtual-clock.ts';
import { FrameLog, rawFrame } from '../support/wire.ts';

const key = toBytes('k');
const state = (bytes: number): WatchEvent => ({
  kind: 'state',
  key,
  value: new Uint8Array(bytes),
  expiryMs: 0,
  version: { time: 1, node: 0 },
});

function rig() {
  const clock = new VirtualClock();
  const log = new FrameLog();
  const decoder = new FrameDecoder(log);
  const socket = {
    isReading: true,
    bufferedBytes: 0,
    write(bytes: Uint8Array): boolean {
      decoder.push(bytes);
      if (!socket.isReading) socket.bufferedBytes += bytes.length;
      return socket.isReading;
    },
  };
  const opened: { sink: WatchSink; resumes: number; isClosed: boolean }[] = [];
  const watch: OpenWatch = (_target, sink) => {
    const each = { sink, resumes: 0, isClosed: false };
    opened.push(each);
    return { resume: () => each.resumes++, close: () => Object.assign(each, { isClosed: true }) };
  };
  const channel = new FrameConnection(socket as unknown as Connection, new Flusher(clock), {
    onFrame: (frame) => watches.onWatch(frame),
    onClosed: () => {},
  });
  const { connection, outbox } = channel;
  const memory = new ConnectionMemory(new MemoryBudget(clock, new RecordedLog()), {
    connection,
    outbox,
    disconnect() {},
  });
  const watches: NativeWatches = new NativeWatches(channel, watch, clock, memory, true);
  const send = (id: number, body: Body) =>
    channel.onData(rawFrame({ type: WATCH, flags: 0, id, key: new Uint8Array(0), body: encodeBody(body) }));
  /** The frames since the last call, each as its id and its kind or error code. */
  const frames = (): string[] => {
    clock.advance(1);
    return log.frames
      .splice(0)
      .map(({ id, body }) => `${id} ${decodeBody(body)!.kind ?? decodeBody(body)!.code}`);
  };
  return { socket, opened, watches, send, frames };
}

t.test('a watch pauses when its credit is used up, and resumes once the balance is positive', async (t) => {
  const { opened, send, frames } = rig();
  send(1, { key, credit: 1000 });
  const watch = opened[0]!;
  t.strictSame([watch.sink.onEvent(state(100)), watch.sink.onEvent(state(2000))], [true, false]);
  send(1, { credit: 1000 });
  t.equal(watch.resumes, 0);
  send(1, { credit: 1000 });
  send(2, { credit: 1000 });
  t.strictSame([watch.resumes, frames()], [1, ['1 state', '1 state']]);
});

for (const isReading of [false, true])
  t.test(
    `a burst of large events waits for a client that ${isReading ? 'reads' : 'does not read'}`,
    async (t) => {
      const { socket, opened, watches, send, frames } = rig();
      socket.isReading = isReading;
      const ids = [1, 2, 3, 4, 5];
      for (const id of ids) send(id, { key });
      const event = state(1_100_000);
      t.strictSame(
        opened.map(({ sink }) => sink.onEvent(event)),
        [true, false, false, false, false],
      );
      watches.close(3);
      if (!isReading) {
        t.strictSame(frames(), ['1 state']);
        Object.assign(socket, { isReading: true, bufferedBytes: 0 });
        watches.onDrain();
      }
      t.strictSame(frames().slice(isReading ? 1 : 0), ['2 state', '4 state', '5 state']);
      t.strictSame(
        opened.map(({ resumes }) => resumes),
        [0, 1, 0, 1, 1],
      );
    },
  );

t.test('held values are bounded: further watches are closed, and reopened one at a time', async (t) => {
  const { socket, opened, watches, send, frames } = rig();
  socket.isReading = false;
  for (let id = 1; id <= 8; id++) send(id, { key });
  const shared = state(12_000_000);
  const events = [state(1_100_000), shared, shared, shared, ...[5, 6, 7, 8].map(() => state(12_000_000))];
  for (const [i, event] of events.entries()) opened[i]!.sink.onEvent(event);
  t.strictSame(
    opened.map(({ isClosed }) => isClosed),
    [false, false, false, false, false, true, true, true],
  );
  watches.close(7);
  t.strictSame([frames(), opened.length], [['1 state'], 8]);
  Object.assign(socket, { isReading: true, bufferedBytes: 0 });
  watches.onDrain();
  t.strictSame([frames(), opened.length], [['2 state', '3 state', '4 state', '5 state'], 9]);
  opened[8]?.sink.onEvent({ kind: 'reset' });
  opened[9]?.sink.onEvent({ kind: 'reset' });
  t.strictSame([frames(), opened.length], [['6 reset', '8 reset'], 10]);
  watches.closeAll();
  t.ok(opened.every(({ isClosed }) => isClosed));
});

t.test('an ERROR ends a watch: for a malformed request, a reused id, or an end by the service', async (t) => {
  const { opened, send, frames } = rig();
  const malformed = [
    {},
    { key, prefix: key },
    { key: 'text' },
    { key: new Uint8Array(0) },
    { key, credit: -1 },
  ];
  for (const body of malformed) send(9, body);
  t.strictSame(
    frames(),
    malformed.map(() => '9 BAD_REQUEST'),
  );
  for (const id of [1, 1, 2]) send(id, { key });
  opened[1]!.sink.onEnd(definite('BUSY', 'stopping'));
  t.strictSame(
    [frames(), opened.map(({ isClosed }) => isClosed)],
    [
      ['1 BAD_REQUEST', '2 BUSY'],
      [true, true],
    ],
  );
});

t.test('a connection refuses watches over its limit, and closes all at its end', async (t) => {
  const { opened, watches, send, frames } = rig();
  for (let id = 1; id <= CONNECTION_WATCHES_MAX + 1; id++) send(id, { key });
  t.strictSame(frames(), [`${CONNECTION_WATCHES_MAX + 1} TOO_LARGE`]);
  watches.closeAll();
  t.equal(opened.filter(({ isClosed }) => isClosed).length, CONNECTION_WATCHES_MAX);
});
