/** Continuous backups, against a scripted node: `backup --follow`, `list`, `verify`, `changes`, and the reading of a moment. */
import { copyFileSync, cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { Chain, type Moment } from '../../../cli/backup/chain/chain.ts';
import { KeyTable } from '../../../cli/backup/chain/key-table.ts';
import { recordsOf } from '../../../cli/backup/chain/moment.ts';
import { applyRetention, merge, needsMerge } from '../../../cli/backup/chain/upkeep.ts';
import { type Change, packChanges, unpackChanges } from '../../../cli/backup/change-block.ts';
import { latin1 } from '../../../src/base/bytes.ts';
import { definite } from '../../../src/base/errors.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { USERS_KEY } from '../../../src/base/system-keys.ts';
import { type Collection, encodeValue, isCollection } from '../../../src/collections/collection.ts';
import { HashEditor } from '../../../src/collections/editors.ts';
import { decodePart } from '../../../src/collections/parts.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { kvcli } from '../kvcli-run.ts';
import { MemoryOutput } from '../memory-output.ts';
import { KEY, ORIGIN, recordsIn } from './backup-files.ts';
import { FollowedNode } from './followed-node.ts';

const { signal } = new AbortController();
const timeOf = (sequence: number) => ORIGIN.takenAtMs + (sequence - 1) * 10_000;
const isoOf = (sequence: number) => new Date(timeOf(sequence)).toISOString();
const namesIn = (path: string) =>
  readdirSync(path)
    .filter((name) => /^\d/.test(name))
    .sort();
/** Such as `1.full 2.increment`. */
const filesIn = (path: string) =>
  namesIn(path)
    .map((name) => name.replace(/^0*(\d+).*Z/, '$1'))
    .join(' ');
const fileAt = (path: string, sequence: number) =>
  join(path, namesIn(path).find((name) => Number.parseInt(name, 10) === sequence)!);

/** The values in reading order. A collection is the list of its strings. */
async function stateAt(
  path: string,
  sequence: number,
  key?: string,
): Promise<Map<string, string | string[]>> {
  const chain = await Chain.open(path, key);
  const state = new Map<string, string | string[]>();
  for await (const batch of recordsOf(chain, chain.momentAt(sequence)!, { signal }))
    for (const { key, value, part } of batch) {
      const earlier = part?.isFirst === false ? (state.get(latin1(key)) as string[]) : [];
      if (part !== undefined) state.set(latin1(key), earlier.concat(decodePart(encodeValue(value)).strings));
      else state.set(latin1(key), isCollection(value) ? value.open(0).slice() : latin1(value));
    }
  return state;
}

function setFields(node: FollowedNode, key: string, fields: readonly number[], value: string): void {
  const hash = new HashEditor(node.values.get(key) as Collection | undefined);
  for (const field of fields) hash.set(`f${field}`, value.padEnd(1000, '.'));
  node.write(key, hash.seal());
}

const range = (length: number) => Array.from({ length }, (_, i) => i);

/** Moments 1 to 4 of a small store. */
async function shop(t: Test, path = join(t.testdir(), 'shop'), ...flags: string[]) {
  const node = new FollowedNode();
  for (const key of ['a', 'b', 'c']) node.write(key, '1');
  const script = [() => node.write('a', '2'), () => node.write('b', undefined), () => node.write('d', '1')];
  const { exitCode } = await node.follow(path, script, ...flags);
  t.equal(exitCode, 0);
  return { node, path };
}

async function changesIn(path: string, since: string, ...flags: string[]) {
  const { output } = await kvcli(['backup', 'changes', path, '--since', since, ...flags]);
  return output.json as { position: string; time: string; key: string; value?: unknown }[];
}

t.test('every moment has the state of its cut, through failures, gaps, restarts and merges', async (t) => {
  const [path, node, random] = [t.testdir(), new FollowedNode(), new SeededRandom(7)];
  const states = new Map<number, Map<string, unknown>>();
  const step = () => {
    const [key, choice] = [random.u32() % 6, random.u32() % 20];
    node.write(`s${key}`, choice % 3 === 0 ? undefined : `${choice % 2}`);
    if (choice % 7 === 0) node.write(`h${key % 2}`, undefined);
    else
      setFields(
        node,
        `h${key % 2}`,
        range(8).map(() => random.u32() % 60),
        `${choice}`,
      );
    if (choice === 1) node.failures = [definite('BAD_REQUEST', 'the node has restarted')];
    if (choice === 2) node.loseNotes();
  };
  node.onEnd = (moment) => {
    const sequence = Number.parseInt(namesIn(path).at(-1)!, 10);
    const state = [...node.values].map(
      ([key, value]) => [key, isCollection(value) ? value.open(0).slice() : latin1(value)] as const,
    );
    if (moment !== undefined) states.set(sequence, new Map(state));
  };
  // The period is long enough that no moment expires, and short enough for merges.
  for (let run = 0; run < 2; run++)
    await node.follow(
      path,
      range(30).map(() => step),
      '--keep',
      '720s',
    );
  const chain = await Chain.open(path, undefined);
  t.ok(
    chain.moments.some(({ files }) => files.length === 2),
    'a moment was merged',
  );
  t.ok(
    node.requests.includes('end false') && node.requests.lastIndexOf('full') > 0,
    'there were failures and gaps',
  );
  const replayed = new Map<string, unknown>();
  for (const { sequence } of chain.moments)
    t.strictSame(await stateAt(path, sequence), states.get(sequence), `moment ${sequence}`);
  for (const { key, value } of await changesIn(path, '2000-01-01'))
    if (value === undefined) replayed.delete(key);
    else replayed.set(key, typeof value === 'string' ? value : Object.entries(value!).flat());
  t.strictSame(replayed, states.get(chain.moments.at(-1)!.sequence), 'the changes add up to the last moment');
  t.equal((await kvcli(['backup', 'verify', path])).exitCode, 0);
});

t.test(
  'a file is durable before the node is told, and a restart continues without a full backup',
  async (t) => {
    const folder = t.testdir({ key: KEY, other: KEY.toUpperCase() });
    const key = ['--key-file', join(folder, 'key')];
    const { node, path } = await shop(t, join(folder, 'shop'), ...key);
    for (const stray of ['.DS_Store', `${namesIn(path)[3]}.a1b2c3d4.partial`])
      writeFileSync(join(path, stray), 'x');
    writeFileSync(`${fileAt(path, 4)}.tmp-0123abcd`, 'x');
    const filesAtEnd: string[] = [];
    node.onEnd = () => filesAtEnd.push(filesIn(path));
    await node.follow(path, [() => node.write('e', '1'), () => {}, () => node.write('e', '1')], ...key);
    const files = '1.full 2.increment 3.increment 4.increment 4.increment.a1b2c3d4.partial 5.increment';
    t.strictSame(filesAtEnd, [files, files], 'neither an idle cluster nor a repeated state adds a file');
    t.strictSame(await stateAt(path, 5, KEY), new Map(Object.entries({ e: '1', d: '1', a: '2', c: '1' })));
    t.matchStrict(
      (await kvcli(['backup', 'verify', path, ...key])).output.text,
      /^verified 5 moments of cluster c1 .*, encrypted/,
    );
    t.hasStrict((await kvcli(['backup', 'list', path, '--json'])).output.json, [
      { from: isoOf(1), to: isoOf(5), moments: 5 },
    ]);
    const { exitCode, output } = await node.follow(path, [], '--key-file', join(folder, 'other'));
    t.equal(exitCode, 2);
    t.matchStrict(output.notes[0], /encrypted with another key/);
  },
);

t.test('a busy large collection is copied once, and restored in parts', async (t) => {
  const [path, node] = [t.testdir(), new FollowedNode()];
  const fetched: number[] = [];
  node.onEnd = () => fetched.push(node.fetchedPages);
  await node.follow(path, [
    () => setFields(node, 'h', range(1200), 'old'),
    () => setFields(node, 'h', [600], 'new'),
  ]);
  t.ok(fetched[1]! > 500 && fetched[2]! - fetched[1]! <= 4, `${fetched}`);
  t.strictSame((await stateAt(path, 3)).get('h'), (node.values.get('h') as Collection).open(0).slice());
  const [line] = await changesIn(path, isoOf(3));
  t.strictSame(Object.keys(line!), ['time', 'position', 'key', 'type', 'bytes']);
});

t.test(
  'a merge is an ordinary backup, and changes neither the records of later moments nor their order',
  async (t) => {
    const { path } = await shop(t);
    const before = [...(await stateAt(path, 4))];
    const chain = await Chain.open(path, undefined);
    await merge(chain, chain.momentAt(3)!, { path, key: undefined, signal });
    t.strictSame([...(await stateAt(path, 4))], before);
    t.strictSame(
      (await recordsIn(fileAt(path, 3))).map(({ key }) => latin1(key)),
      ['a', 'c'],
    );
  },
);

t.test(
  'retention keeps the state at its limit, and leaves a valid directory wherever it stops',
  async (t) => {
    const { path } = await shop(t);
    let chain = await Chain.open(path, undefined);
    await merge(chain, chain.momentAt(3)!, { path, key: undefined, signal });
    chain = await chain.relist();
    const all = filesIn(path);
    await applyRetention(chain, timeOf(3), signal);
    t.equal(filesIn(path), all);
    const full = readFileSync(fileAt(path, 3));
    writeFileSync(fileAt(path, 3), full.subarray(0, -1));
    await t.rejects(applyRetention(chain, Infinity, signal), /truncated/);
    t.equal(filesIn(path), all, 'a damaged full backup replaces nothing');
    writeFileSync(fileAt(path, 3), full);
    const [name, increment] = [fileAt(path, 2), readFileSync(fileAt(path, 2))];
    await applyRetention(chain, Infinity, signal);
    t.equal(filesIn(path), '3.first 3.full 4.increment');
    writeFileSync(name, increment);
    t.matchStrict((await kvcli(['backup', 'verify', path])).output.text, /^verified 2 moments/);
  },
);

t.test(
  'a span is merged when it is heavy, long or old, but not for one more copy of its values',
  async (t) => {
    const span = { fullBytes: 1e9, incrementBytes: 1e6, increments: 10, ageMs: 0 };
    const cases = [
      [{}, false],
      [{ incrementBytes: 1.2e9 }, false],
      [{ incrementBytes: 2.1e9 }, true],
      [{ fullBytes: 100 }, false],
      [{ increments: 8640 }, true],
      [{ ageMs: 250 }, true],
      [{ ageMs: 250, increments: 0 }, false],
    ] as const;
    for (const [change, expected] of cases)
      t.equal(needsMerge({ ...span, ...change }, 1000), expected, JSON.stringify(change));
  },
);

t.test(
  'verify and restore find a missing, swapped, foreign or damaged file, and a follower starts anew',
  async (t) => {
    const folder = t.testdir();
    const { path: good } = await shop(t, join(folder, 'good'));
    const { path: other } = await shop(t, join(folder, 'other'));
    const cases: [harm: (path: string) => void, message: RegExp][] = [
      [(path) => rmSync(fileAt(path, 3)), /lacks the file 0000000003-\*/],
      [(path) => rmSync(fileAt(path, 1)), /lacks the (full backup before|file 0000000001)/],
      [(path) => copyFileSync(fileAt(path, 2), fileAt(path, 3)), /was written as 0000000002-/],
      [(path) => copyFileSync(fileAt(other, 3), fileAt(path, 3)), /do not belong together/],
      [(path) => copyFileSync(fileAt(path, 3), fileAt(path, 3).replace('.000Z', '.001Z')), /has both/],
      [(path) => writeFileSync(fileAt(path, 4), ''), /is empty/],
    ];
    for (const [i, [harm, message]] of cases.entries()) {
      const path = join(folder, `${i}`);
      cpSync(good, path, { recursive: true });
      harm(path);
      for (const command of [['backup', 'verify'], ['restore']]) {
        const { exitCode, output } = await kvcli([...command, path]);
        t.equal(exitCode, 2);
        t.matchStrict(output.notes.join('\n'), message);
      }
    }
    const { node, path } = await shop(t, join(folder, 'running'));
    rmSync(fileAt(path, 2));
    await node.follow(
      path,
      range(30).map(() => () => setImmediate()),
    );
    t.matchStrict(filesIn(path), /5\.full$/);
  },
);

t.test('changes resume from any line without a loss, and are compared across a gap', async (t) => {
  const { node, path } = await shop(t);
  const inGap = () => {
    for (const [key, value] of [
      ['a', '3'],
      ['c', undefined],
      ['d', '1'],
      [latin1(USERS_KEY), 'u'],
    ] as const)
      node.write(key, value);
    node.loseNotes();
  };
  await node.follow(path, [inGap]);
  const lines = await changesIn(path, isoOf(3));
  t.strictSame(
    lines.map(({ position, ...line }) => [Number.parseInt(position, 10), line]),
    [
      [3, { time: isoOf(3), key: 'b', deleted: true }],
      [4, { time: isoOf(4), key: 'd', value: '1' }],
      [4, { time: isoOf(5), key: 'a', value: '3' }],
      [5, { time: isoOf(5), key: 'c', deleted: true }],
    ],
  );
  t.strictSame(await changesIn(path, lines[2]!.position), lines.slice(2));
  t.strictSame(await changesIn(path, lines[3]!.position), []);
  t.strictSame(await changesIn(path, isoOf(2), '--prefix', 'c'), lines.slice(3));
  const failure = async (since: string) =>
    (await kvcli(['backup', 'changes', path, '--since', since])).output.notes[0];
  t.matchStrict(await failure('3:00000000'), /has no position/);

  const [late, interrupt, output] = [fileAt(path, 4), new AbortController(), new MemoryOutput()];
  renameSync(late, `${late}.partial`);
  t.matchStrict(await failure(isoOf(3)), /lacks the file 0000000004/);
  const following = kvcli(['backup', 'changes', path, '--since', isoOf(3), '--follow'], {
    output,
    signal: interrupt.signal,
  });
  while (output.notes.length === 0) await setImmediate();
  renameSync(`${late}.partial`, late);
  while (output.json.length < lines.length) await setImmediate();
  interrupt.abort();
  t.equal((await following).exitCode, 0);
  t.strictSame(output.json, lines, '--follow waits for a late file');

  await applyRetention(await Chain.open(path, undefined), Infinity, signal);
  t.matchStrict(await failure(lines[0]!.position), /no longer has the changes/);
});

t.test('the increments after a merge need none of the files that retention deletes', async (t) => {
  const [path, node] = [t.testdir(), new FollowedNode()];
  let steps = 0;
  const write = () => setFields(node, 'h', [0], `${steps++}`);
  await node.follow(
    path,
    [() => setFields(node, 'h', range(30), 'old'), ...range(30).map(() => write)],
    '--keep',
    '40s',
  );
  const { moments } = await Chain.open(path, undefined);
  t.ok(moments[0]!.sequence > 1, 'files were deleted');
  t.equal(node.requests.lastIndexOf('full'), 0, 'the node served only the first full backup');
  for (const { sequence } of moments.slice(-3))
    t.equal((await stateAt(path, sequence)).get('h')![1], `${sequence - 3}`.padEnd(1000, '.'));
});

t.test('no moment counts as before a time if an earlier one does not', async (t) => {
  const { node, path } = await shop(t);
  node.atMs = timeOf(2) + 1;
  await node.follow(path, [() => node.write('a', '3')]);
  const chain = await Chain.open(path, undefined);
  const chosen = [timeOf(1), timeOf(3), timeOf(3) + 1, timeOf(4) + 1].map((ms): Moment | undefined =>
    chain.momentBefore(ms),
  );
  t.strictSame(
    chosen.map((moment) => moment?.sequence),
    [undefined, 2, 3, 5],
  );
});

t.test('increments that keep failing give way to a full backup', async (t) => {
  const { node, path } = await shop(t);
  node.failures = range(5).map(() => definite('QUORUM_UNAVAILABLE', 'down'));
  const { output } = await node.follow(
    path,
    range(5).map(() => () => node.write('a', '3')),
  );
  t.strictSame(output.notes.slice(0, 2), [
    'kvcli: retrying after QUORUM_UNAVAILABLE: down',
    'kvcli: taking a full backup: 5 increments in a row have failed',
  ]);
  t.equal((await stateAt(path, 5)).get('a'), '3');
});

t.test('what no retry can fix ends the command', async (t) => {
  const { node, path } = await shop(t);
  const fail = (error: Error) => () => Promise.reject(error);
  let second = '';
  await node.follow(path, [
    async () => (second = (await new FollowedNode().follow(path, [])).output.notes[0]!),
  ]);
  t.matchStrict(second, /another "kvcli backup --follow" is writing/);
  const cases: [run: () => ReturnType<typeof kvcli>, message: RegExp][] = [
    [() => node.follow(path, [fail(definite('PERMISSION_DENIED', 'no'))]), /PERMISSION_DENIED/],
    [
      () => Object.assign(new FollowedNode(), { clusterId: 'c2' }).follow(path, [() => {}]),
      /of cluster c1, but .* cluster c2/,
    ],
    [() => Object.assign(new FollowedNode(), { isFollowed: false }).follow(join(path, 'old'), []), /too old/],
    [() => node.follow(fileAt(path, 1), []), /is a file/],
    [() => node.follow(path, [], '--keep', '14'), /needs the unit/],
    [() => node.follow(path, [], '--keep', '6m'), /needs the unit/],
    [() => kvcli(['backup', join(path, 'f'), '--keep', '1d']), /--keep applies only/],
    [() => kvcli(['restore', fileAt(path, 2)]), /is an increment/],
    [() => kvcli(['restore', fileAt(path, 1), '--at', '1h']), /--at needs the directory/],
    [() => kvcli(['restore', path, '--at', isoOf(1)]), /no moment before/],
    [() => kvcli(['backup', 'list', join(path, 'old')]), /holds no continuous backup/],
  ];
  for (const [run, message] of cases) {
    const { exitCode, output } = await run();
    t.equal(exitCode, 2);
    t.matchStrict(output.notes.join('\n'), message);
  }
  t.equal(filesIn(path), '1.full 2.increment 3.increment 4.increment');
});

t.test('changes round-trip, and a key table agrees with a map', async (t) => {
  const random = new SeededRandom(1);
  const bytes = (length: number) => Buffer.from(range(length).map(() => random.u32() % 4));
  const changes = range(300).map((i): Change => {
    const key = bytes(1 + (i % 40));
    if (i % 3 === 0) return { kind: 'deleted', key };
    if (i % 3 === 1) return { kind: 'root', key, expiryMs: random.u32() * 1000, root: bytes(i) };
    return { kind: 'page', key, name: latin1(bytes(12)), bytes: bytes(i) };
  });
  t.strictSame(unpackChanges(packChanges(changes)), changes);
  t.throws(() => unpackChanges(packChanges(changes).subarray(0, -1)), RangeError);

  const [table, map] = [new KeyTable(await loadKeyHasher(), 2), new Map<string, string>()];
  for (let i = 0; i < 20_000; i++) {
    const [key, payload] = [bytes(i % 500 === 0 ? 8192 : 1 + (i % 9)), bytes(2)];
    table.add(key, payload);
    if (!map.has(latin1(key))) map.set(latin1(key), latin1(payload));
  }
  t.equal(
    [...table.entries()].map(({ key }) => `${latin1(key)},${latin1(table.get(key)!)}`).join(),
    [...map].join(),
  );
  t.notOk(table.has(bytes(10)));
});
