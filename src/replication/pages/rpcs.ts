/** The peer RPCs that read and keep another node's pages. Pages have no versions, so neither needs an epoch. */
import { latin1, latin1Bytes } from '../../base/bytes.ts';
import { FRAME_BYTES_MAX, keyLengthProblem } from '../../base/limits.ts';
import { PAGE_NAME_BYTES, type PageRef } from '../../collections/tree/page-source.ts';
import { TASK_NAMES } from '../../scheduling/scheduler.ts';
import { peerRpc } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import { BATCH_PAGES_MAX, batchesOf } from './batches.ts';

const ROOT_BYTES_MAX = 64 * 1024;
/** A pin ends this long after its last PAGES_PIN. */
export const PIN_MS = 10_000;

const key = s.where(s.bytes, ({ length }) => keyLengthProblem(length) === undefined);
const ref = s.convert(
  s.tuple(s.bytes, s.integer(1, FRAME_BYTES_MAX), s.integer(0, 255)),
  ([name, length, height]): PageRef | undefined =>
    name.length === PAGE_NAME_BYTES ? { name: latin1(name), length, height } : undefined,
  ({ name, length, height }) => [latin1Bytes(name), length, height] as const,
);

export const PAGES_FETCH = peerRpc('PAGES_FETCH', 0x4d, {
  request: s.map({
    key,
    refs: s.where(s.array(ref, BATCH_PAGES_MAX), (refs) => batchesOf(refs).length === 1),
    task: s.lenient(s.oneOf(...TASK_NAMES)),
  }),
  reply: s.map({ pages: s.array(s.nullable(s.bytes), BATCH_PAGES_MAX) }),
  mayWait: true,
});

export const PAGES_PIN = peerRpc('PAGES_PIN', 0x4e, {
  request: s.map({ key, root: s.where(s.bytes, ({ length }) => length <= ROOT_BYTES_MAX), doubted: s.flag }),
  reply: s.map({ lost: s.flag }),
});
