/** Lua interns similar long strings in linear time, and equal strings stay equal. */
import t from 'tap';
import { installedLuaBinary } from '../../src/os/lua-binary.ts';
import { stringHashInsertions } from '../../src/scripting/interpreter/string-hash.ts';
import { inLong } from '../support/long.ts';
import { answer, run } from './rig.ts';

/** The steps for each string of a reply, if the strings differ only by what `mark` writes. */
function stepsPerString(count: number, length: number, mark: (bytes: Buffer, index: number) => void): number {
  const strings = Array.from({ length: count }, () => Buffer.alloc(length, 'x'));
  strings.forEach(mark);
  const { reply, steps } = run(`return #redis.call('strings')`, { call: () => strings });
  return reply === count ? steps / count : Number.POSITIVE_INFINITY;
}

t.test('jobs of 1 KB that differ only in an id take a fixed number of steps each', async (t) => {
  for (const at of [0, 8, 490, 970, 995]) {
    const steps = stepsPerString(inLong(50_000, 1000), 1000, (bytes, i) => bytes.write(`${i}`, at));
    t.ok(steps < 250, `${steps} steps with the id at ${at}`);
  }
});

t.test('a difference in any one byte spreads strings over the chains', async (t) => {
  for (const length of inLong([31, 32, 33, 47, 48, 49, 100, 257], [32, 49])) {
    const steps = Array.from({ length }, (_, at) =>
      stepsPerString(256, length, (bytes, i) => bytes.writeUInt8(i, at)),
    );
    const unlike = stepsPerString(256, length, (bytes, i) => bytes.fill(i));
    t.ok(Math.max(...steps) < unlike + 20, `${length} bytes: ${Math.max(...steps)} steps against ${unlike}`);
  }
});

t.test('equal strings are one value, whatever their alignment and their neighbors', async (t) => {
  const script = `
    local text = ''
    for length = 1, 100 do
      text = text .. string.char(2 * length)
      for shift = 1, 8 do
        local padding = string.rep(shift, shift)
        if (padding .. text .. padding):sub(shift + 1, shift + length) ~= text then return length end
      end
    end
    return 0`;
  t.equal(answer(script), '0');
});

t.test('a binary without the known code is refused', async (t) => {
  const binary = Uint8Array.from(installedLuaBinary.read());
  binary[stringHashInsertions(binary)[0]!.at]!++;
  t.throws(() => stringHashInsertions(binary), /pinned version/);
});
