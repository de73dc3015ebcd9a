import t from 'tap';
import { Frame } from '../../src/wire/frame.ts';
import { copyFrame } from '../../src/wire/frame-copy.ts';

const contentOf = (frame: Frame) => [frame.type, frame.flags, frame.id, [...frame.key()], [...frame.body()]];

t.test('copies outlast the buffer of their frames, and short ones share a buffer', async (t) => {
  const frame = new Frame();
  frame.bytes = new Uint8Array(6000);
  const copies: Frame[] = [];
  const expected = [];
  for (let id = 0; id < 200; id++) {
    const [keyLength, bodyLength] = [id % 7, id === 100 ? 5000 : id];
    frame.bytes.set(frame.bytes.map((_, i) => id + i));
    Object.assign(frame, { id, type: id % 5, flags: id % 3, keyStart: 12, keyLength, bodyLength });
    frame.bodyStart = 12 + keyLength;
    expected.push(contentOf(frame));
    copies.push(copyFrame(frame, copies.at(-1)));
  }
  t.equal(JSON.stringify(copies.map(contentOf)), JSON.stringify(expected));
  t.ok(copies.every(({ bytes, view }) => view.buffer === bytes.buffer));
  t.ok(new Set(copies.map(({ bytes }) => bytes)).size < 20);
});
