/** The encoding of streams, and the validation of those that arrive whole or in parts. */
import assert from 'node:assert/strict';
import t from 'tap';
import { latin1 } from '../../../src/base/bytes.ts';
import { definite, requireKvError } from '../../../src/base/errors.ts';
import { WorkMeter } from '../../../src/base/work-meter.ts';
import { Collection, WIDTHS } from '../../../src/collections/collection.ts';
import { sectionOfRun } from '../../../src/collections/flat.ts';
import { parseCollection } from '../../../src/collections/parse.ts';
import { encodePart, PART_HEADER_BYTES } from '../../../src/collections/parts.ts';
import {
  firstIdAt,
  formatId,
  ID_MIN,
  ID_PART_MAX,
  idOf,
  parseId,
} from '../../../src/collections/stream/id.ts';
import { SECTION } from '../../../src/collections/stream/layout.ts';
import { TreeBuilder } from '../../../src/collections/tree-builder.ts';
import { COLLECTION_EXAMPLES } from '../../support/collection-examples.ts';
import { fc } from '../../support/fast-check.ts';
import { CommandRunner } from '../command-runner.ts';
import { PageShelf } from '../page-shelf.ts';

type Sections = readonly (readonly string[])[];

const u64 = (n: number | bigint) => latin1(Buffer.from(n.toString(16).padStart(16, '0'), 'hex'));
const ID = u64(1) + u64(1);
const EXAMPLE: Sections = [
  [ID, '\x01f\x01v'],
  ['', ID + ID_MIN + u64(1)],
  ['g', ID + u64(1) + u64(1)],
  ['\0\x01gc', u64(1000) + u64(1)],
  [`\0\x01g${ID}`, `${u64(1000)}${u64(1)}c`],
  [`\0\x01g\0\x01c${ID}`],
];

const partsOf = (sections: Sections) => sections.map((strings, i) => encodePart('stream', i, strings));

function parse(sections: Sections): Collection {
  const flat = partsOf(sections).map((part, i) =>
    sectionOfRun(part.subarray(PART_HEADER_BYTES), WIDTHS.stream[i]!),
  );
  return parseCollection(Collection.of('stream', flat).encode());
}

function upload(sections: Sections): Collection {
  const builder = new TreeBuilder('stream', new PageShelf(64), 7);
  for (const part of partsOf(sections)) builder.add(part);
  return Collection.decode(builder.finish().root);
}

/** Both ways must agree. */
function problemOf(sections: Sections): string | undefined {
  const [whole, inParts] = [parse, upload].map((check) => {
    try {
      return void check(sections);
    } catch (error) {
      return requireKvError(error).message;
    }
  });
  assert.equal(whole, inParts);
  return whole;
}

t.test('commands write the documented layout', async (t) => {
  const runner = new CommandRunner(2048);
  for (const line of ['xadd k 1-1 f v', 'xgroup|create k g 0', 'xreadgroup group g c streams k >'])
    runner.run(line.split(' '));
  t.strictSame(runner.values.get('k')!.encode(), parse(EXAMPLE).encode());
  t.equal(problemOf(EXAMPLE.with(SECTION.entries, [])), undefined, 'a stream may be empty');
});

t.test('ids sort as their numbers do, and survive their text form', async (t) => {
  const part = fc.bigInt(0n, ID_PART_MAX);
  await fc.assert(
    fc.property(part, part, (a, b) => {
      assert.equal(idOf(a, b) < idOf(b, a), a < b);
      assert.equal(formatId(parseId(`${a}-${b}`)!), `${a}-${b}`);
    }),
  );
  t.strictSame(
    ['', '1-', '-1', '1-1-1', '1 ', '0x1'].filter((text) => parseId(text)),
    [],
  );
});

t.test('each broken rule is refused', async (t) => {
  const cases: [keyof typeof SECTION, string[], RegExp][] = [
    ['entries', [ID, '\x01f'], /invalid entry/],
    ['entries', ['\0', '\0\0'], /invalid entry/],
    ['entries', [ID_MIN, '\0\0'], /0-0/],
    ['entries', [idOf(1n, 2n), '\0\0'], /above its last id/],
    ['state', [], /lacks its state/],
    ['state', ['', ID + ID_MIN + u64(0)], /more entries than/],
    ['state', ['', ID + ID_MIN + u64(2 ** 53)], /invalid number/],
    ['groups', [], /do not match/],
    ['groups', ['h', EXAMPLE[SECTION.groups]![1]!], /do not match/],
    ['consumers', ['\0\x01gc', u64(1000) + u64(2 ** 32 + 1)], /do not match/],
    ['consumers', ['\0', u64(0) + u64(0)], /invalid name/],
    ['pending', [`\0\x01g${ID}`, u64(0)], /invalid number/],
    ['owned', [`\0\x01g\0\x01d${ID}`], /do not match/],
  ];
  for (const [section, strings, problem] of cases)
    t.matchStrict(problemOf(EXAMPLE.with(SECTION[section], strings)), problem, section);
});

t.test('a mutated stream is refused, or stays valid under every command', async (t) => {
  const examples = COLLECTION_EXAMPLES.filter(({ command }) => command.group === 'stream');
  let accepted = 0;
  await fc.assert(
    fc.property(fc.nat(5), fc.nat(1), fc.nat(39), fc.nat(255), (section, index, at, byte) => {
      const mutate = (text: string) => text.slice(0, at) + String.fromCharCode(byte) + text.slice(at + 1);
      const sections = EXAMPLE.with(
        section,
        EXAMPLE[section]!.map((text, i) => (i === index ? mutate(text) : text)),
      );
      if (problemOf(sections) !== undefined) return;
      accepted++;
      const [runner, stream] = [new CommandRunner(2048), parse(sections)];
      for (const { command, args } of examples) {
        runner.values.set('k', stream);
        assert.doesNotMatch(runner.run([command.name, ...args]), /malformed/);
        parseCollection(runner.values.get('k')!.exported(true).encode());
      }
    }),
  );
  t.ok(accepted > 0);
});

t.test('a part can be added again after the work meter is exhausted', async (t) => {
  const builder = new TreeBuilder('stream', new PageShelf(64), 7);
  const error = definite('TOO_LARGE', 'exhausted');
  for (const part of partsOf(EXAMPLE)) {
    for (let stepsMax = 0; ; stepsMax += 5) {
      try {
        new WorkMeter({ kind: 'trial', stepsMax, batchSteps: stepsMax, error }).measure(() =>
          builder.add(part),
        );
        break;
      } catch (thrown) {
        assert.equal(thrown, error);
      }
    }
  }
  t.strictSame(builder.finish().root, upload(EXAMPLE).recordValue());
});

t.test('an id is exact on both sides of the largest safe integer', async (t) => {
  for (const part of [0n, 2n ** 32n, 2n ** 53n - 1n, 2n ** 53n, 2n ** 53n + 1n, ID_PART_MAX])
    t.equal(formatId(idOf(part, part)), `${part}-${part}`);
  for (const ms of [0, 2 ** 32, Number.MAX_SAFE_INTEGER]) t.equal(firstIdAt(ms), idOf(BigInt(ms), 0n));
});
