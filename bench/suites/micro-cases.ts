/** The cases of the micro benchmarks. */
import { crc32 } from '../../src/base/crc32.ts';
import type { Connection } from '../../src/ports/network.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { checkRecord, encodeRecord, sealRecord } from '../../src/version/record.ts';
import { packTime } from '../../src/version/version.ts';
import { decodeBody, encodeBody } from '../../src/wire/body.ts';
import { writeGet, writeSet, writeValue } from '../../src/wire/client-messages.ts';
import { FrameDecoder } from '../../src/wire/frame-decoder.ts';
import { Flusher, Outbox } from '../../src/wire/outbox.ts';
import { LatencyHistogram } from '../load/histogram.ts';
import { Payload } from '../load/payload.ts';
import { Workload } from '../load/workload.ts';

/** Makes the inputs, and returns the operation to time. Its result must depend on the work. */
export type MicroCase = () => (() => unknown) | Promise<() => unknown>;

const VALUE_BYTES = 100;
const KEYS = 100_000;
const FRAMES_PER_CHUNK = 16;
const SET_FIELDS = { w: 0, budgetMs: 0, expiry: 0, absolute: false };
const STATUS_LIKE = { name: 'n1', cpu: { userUs: 123456789, systemUs: 23456789 }, live: ['n1', 'n2', 'n3'] };

export const MICRO_CASES: Readonly<Record<string, MicroCase>> = {
  'key hash, 16 bytes': async () => {
    const hasher = await loadKeyHasher();
    const key = new Payload(VALUE_BYTES, 1).key(12345);
    return () => {
      hasher.hash(key);
      return hasher.hi ^ hasher.lo;
    };
  },
  'frame write, GET': () => {
    const { outbox, written } = discardingOutbox();
    const payload = new Payload(VALUE_BYTES, 1);
    const key = payload.key(12345);
    return everyFlush(outbox, written, (id) => writeGet(outbox, id, key, 0, 0, false));
  },
  [`frame write, SET of ${VALUE_BYTES} bytes`]: () => {
    const { outbox, written } = discardingOutbox();
    const payload = new Payload(VALUE_BYTES, 1);
    const [key, value] = [payload.key(12345), payload.value(12345)];
    return everyFlush(outbox, written, (id) => writeSet(outbox, id, key, value, SET_FIELDS));
  },
  [`frame decode, VALUE of ${VALUE_BYTES} bytes, whole`]: () => {
    const chunk = valueFrames(FRAMES_PER_CHUNK);
    const counter = new FrameCounter();
    const decoder = new FrameDecoder(counter);
    let left = 0;
    return () => {
      // One operation is one frame: a chunk is pushed once for every 16 calls.
      if (left === 0) {
        decoder.push(chunk);
        left = FRAMES_PER_CHUNK;
      }
      left--;
      return counter.bodyBytes;
    };
  },
  [`frame decode, VALUE of ${VALUE_BYTES} bytes, cut in two`]: () => {
    const frame = valueFrames(1);
    const [head, tail] = [frame.slice(0, 40), frame.slice(40)];
    const counter = new FrameCounter();
    const decoder = new FrameDecoder(counter);
    return () => {
      decoder.push(head);
      decoder.push(tail);
      return counter.bodyBytes;
    };
  },
  [`record seal, ${VALUE_BYTES} bytes`]: () => {
    const record = sampleRecord();
    return () => {
      sealRecord(record, 7);
      return record[0];
    };
  },
  [`record check, ${VALUE_BYTES} bytes`]: () => {
    const record = sampleRecord();
    return () => checkRecord(record, 7);
  },
  [`record encode, ${VALUE_BYTES} bytes`]: () => () => sampleRecord(),
  'crc32, 4096 bytes': () => {
    const bytes = new Uint8Array(4096).fill(7);
    return () => crc32(bytes);
  },
  'MessagePack encode, small map': () => () => encodeBody(STATUS_LIKE).length,
  'MessagePack decode, small map': () => {
    const bytes = encodeBody(STATUS_LIKE);
    return () => decodeBody(bytes);
  },
  'generator: next zipfian operation': () => {
    const workload = new Workload({ workload: 'a', distribution: 'zipfian', keys: KEYS, seed: 1 });
    return () => {
      workload.advance();
      return workload.key;
    };
  },
  'generator: key and value': () => {
    const payload = new Payload(VALUE_BYTES, 1);
    let index = 0;
    return () => {
      index = (index + 1) % KEYS;
      return payload.key(index)[15]! + payload.value(index)[3]!;
    };
  },
  'generator: record a latency': () => {
    const histogram = new LatencyHistogram();
    let ms = 0;
    return () => {
      ms = ms > 5 ? 0.1 : ms * 1.01 + 0.001;
      histogram.record(ms);
      return ms;
    };
  },
};

class FrameCounter {
  bodyBytes = 0;

  onFrame(frame: { bodyLength: number }): void {
    this.bodyBytes += frame.bodyLength;
  }

  onRefused(error: Error): void {
    throw error;
  }
}

/** An outbox whose bytes are counted and dropped. */
function discardingOutbox(): { outbox: Outbox; written: () => number } {
  let bytes = 0;
  const connection: Connection = {
    remote: 'nowhere:0',
    bufferedBytes: 0,
    write(chunk) {
      bytes += chunk.length;
      return true;
    },
    pause() {},
    resume() {},
    end() {},
    destroy() {},
  };
  const clock = {
    wallMs: () => 0,
    monotonicMs: () => 0,
    setTimer: () => ({ timer: 0 }),
    clearTimer() {},
    defer() {},
  };
  return { outbox: new Outbox(connection, new Flusher(clock)), written: () => bytes };
}

/** Writes a frame per call and flushes as often as a busy connection does. */
function everyFlush(outbox: Outbox, written: () => number, write: (id: number) => void): () => number {
  let id = 0;
  return () => {
    write(++id & 0xffff);
    if (id % FRAMES_PER_CHUNK === 0) outbox.flush();
    return written();
  };
}

function sampleRecord(): Uint8Array {
  const value = SAMPLE_VALUE;
  return encodeRecord({ time: SAMPLE_TIME, node: 2, tombstone: false, expiryMs: 0, value }, 7);
}

const SAMPLE_VALUE = new Uint8Array(VALUE_BYTES).fill(42);
const SAMPLE_TIME = packTime(Date.UTC(2026, 0, 1));

function valueFrames(count: number): Uint8Array {
  const { outbox } = discardingOutbox();
  const record = sampleRecord();
  for (let id = 1; id <= count; id++) writeValue(outbox, id, record, 0, record.length, false);
  return outbox.bytes.slice(0, count * (12 + record.length - 4));
}
