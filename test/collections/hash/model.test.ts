/** Random commands, expiries and purges on a hash, against a map from which an expired field is simply deleted. A flat hash has the map's order. */
import assert from 'node:assert/strict';
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import type { Collection } from '../../../src/collections/collection.ts';
import { HashEditor } from '../../../src/collections/editors.ts';
import { collectionFromJson, collectionJsonPieces, collectionToJson } from '../../../src/collections/json.ts';
import { parseCollection } from '../../../src/collections/parse.ts';
import { sliceOf } from '../../../src/collections/slice.ts';
import { longTest } from '../../support/long-test.ts';
import { loading, PageShelf } from '../page-shelf.ts';
import { built, fieldsOf, HashRunner, partsOf } from './rig.ts';

type Expected = string | number | undefined | readonly Expected[];
type Row = [field: string, value: string, deadlineMs: number];

const NAMES = [
  '',
  '\0',
  'f1\0',
  'FIELDS',
  '__proto__',
  '\xff',
  ...Array.from({ length: 54 }, (_, i) => `f${i}`),
];

function resp(reply: Expected): string {
  if (typeof reply === 'object') return `*${reply.length}\r\n${reply.map(resp).join('')}`;
  if (typeof reply === 'number') return `:${reply}\r\n`;
  return reply === undefined ? '$-1\r\n' : `$${reply.length}\r\n${reply}\r\n`;
}

const rowsOf = (hash: Collection | undefined) => loading(() => new HashEditor(hash).rows());

/** Applies a random command to the map. @returns it without its key, and its reply. */
function step(map: Map<string, Row>, random: SeededRandom, nowMs: number): [string[], Expected] {
  const pick = <T>(items: readonly T[]) => items[random.below(items.length)]!;
  const fields = Array.from({ length: 1 + random.below(pick([2, 12])) }, () => pick(NAMES));
  const [field, value, ttlMs] = [fields[0]!, String(random.below(1e6)), random.below(60)];
  const [list, pairs, atMs] = [fieldsOf(fields), fields.flatMap((each) => [each, value]), nowMs + ttlMs];
  const put = (name: string, text: string, ms: number) =>
    ms === nowMs ? map.delete(name) : map.set(name, [name, text, ms]);
  const each = (absent: Expected, change: (row: Row) => [reply: Expected, deadlineMs: number]) =>
    fields.map((name) => {
      const row = map.get(name);
      if (row === undefined) return absent;
      const [reply, deadlineMs] = change(row);
      put(name, row[1], deadlineMs);
      return reply;
    });
  const setAll = (ms?: number) => {
    const before = map.size;
    for (const name of fields) put(name, value, ms ?? map.get(name)?.[2] ?? 0);
    return map.size - before;
  };
  const setex = (): [string[], Expected] => {
    const condition = pick([[], [], [], ['FNX'], ['FXX']]);
    const [option, ms] = pick<[string[], number?]>([
      [['PX', `${ttlMs}`], atMs],
      [['PXAT', `${atMs}`], atMs],
      [['KEEPTTL']],
      [[], 0],
    ]);
    const holds = condition.every((word) => fields.every((name) => map.has(name) === (word === 'FXX')));
    if (holds) setAll(ms);
    return [['hsetex', ...condition, ...option, ...list.slice(0, 2), ...pairs], Number(holds)];
  };
  const expire = (): [string[], Expected] => {
    const condition = pick([[], [], ['NX'], ['XX'], ['GT'], ['LT']] as const);
    const holds = (ms: number) =>
      condition.every(
        (word) => ({ NX: ms === 0, XX: ms > 0, GT: ms > 0 && atMs > ms, LT: ms === 0 || atMs < ms })[word],
      );
    return [
      ['hpexpire', `${ttlMs}`, ...condition, ...list],
      each(-2, ([, , ms]) => (holds(ms) ? [ttlMs === 0 ? 2 : 1, atMs] : [0, ms])),
    ];
  };
  return pick<() => [string[], Expected]>([
    ...[setex, setex, setex, setex, expire, expire],
    () => [['hset', ...pairs], setAll(0)],
    () => [['hsetnx', field, value], map.has(field) ? 0 : Number(Boolean(put(field, value, 0)))],
    () => [['hdel', ...fields], fields.filter((name) => map.delete(name)).length],
    () => [['hmget', ...fields], fields.map((name) => map.get(name)?.[1])],
    () => [['hpttl', ...list], each(-2, ([, , ms]) => [ms === 0 ? -1 : ms - nowMs, ms])],
    () => [['hpersist', ...list], each(-2, ([, , ms]) => [ms === 0 ? -1 : 1, 0])],
    () => [['hgetdel', ...list], each(undefined, ([, text]) => [text, nowMs])],
    () => [['hgetex', 'PX', `${ttlMs}`, ...list], each(undefined, ([, text]) => [text, atMs])],
    () => [['hgetex', 'PERSIST', ...list], each(undefined, ([, text]) => [text, 0])],
    () => {
      const [name, sum] = [pick(['hincrby', 'hincrbyfloat']), Number(map.get(field)?.[1] ?? 0) + 1];
      put(field, `${sum}`, map.get(field)?.[2] ?? 0);
      return [[name, field, '1'], name === 'hincrby' ? sum : `${sum}`];
    },
  ])();
}

function checkReads(runner: HashRunner, rows: readonly Row[], asAdded: readonly Row[]): void {
  const names = rows.map(([name]) => name);
  assert.equal(runner.run(['hgetall', 'k']), resp(asAdded.flatMap((row) => row.slice(0, 2))));
  const exported = new HashEditor(parseCollection(loading(() => runner.hash!.exported(true).encode())));
  assert.deepEqual(
    exported.pairsAsAdded() ?? exported.pairs(),
    asAdded.map((row) => row.slice(0, 2)),
  );
  const scanned: string[] = [];
  for (let cursor = '@'; cursor !== '0';) {
    const [next, ...page] = runner.strings(['hscan', 'k', cursor, 'COUNT', '3', 'NOVALUES']);
    scanned.push(...page);
    cursor = next!;
  }
  assert.deepEqual(scanned, names);
  for (const count of [1, 5, -7, 99]) {
    const drawn = runner.strings(['hrandfield', 'k', `${count}`]);
    assert.ok(drawn.every((name) => names.includes(name)));
    assert.equal(count < 0 ? -drawn.length : new Set(drawn).size, Math.min(count, names.length));
  }
}

function checkCopies(hash: Collection, rows: readonly Row[], offset: number): void {
  for (const withTtls of [true, false]) {
    const uploaded = built(partsOf(hash, withTtls), withTtls && hash.fieldState !== undefined);
    for (const copy of [loading(() => hash.exported(withTtls)), uploaded])
      assert.deepEqual(
        rowsOf(parseCollection(loading(() => copy.encode()))),
        rows.map(([name, value, ms]) => [name, value, withTtls ? ms : 0]),
      );
  }
  assert.deepEqual(rowsOf(loading(() => hash.copy().adopt(new PageShelf(64, 'other')))), rows);
  assert.deepEqual(rowsOf(loading(() => sliceOf(hash, offset, 5))), rows.slice(offset, offset + 5));
  const json = JSON.parse(`{${loading(() => [...collectionJsonPieces(hash)]).join('')}}`);
  assert.deepEqual(collectionToJson(hash), json);
  assert.deepEqual(
    rowsOf(collectionFromJson('hash', json.value ?? json.valueBase64, !json.value, json.fieldExpiresAt)),
    rows,
  );
}

/** @returns the forms that the hash took. */
function compare(seed: number, pageBytes: number, steps: number): string[] {
  const [random, runner, map] = [new SeededRandom(seed), new HashRunner(pageBytes), new Map<string, Row>()];
  const forms = new Set<string>();
  runner.keepsOrder = true;
  const sortIf = (isPaged: boolean | undefined) => {
    for (const field of isPaged ? [...map.keys()].sort() : []) {
      const row = map.get(field)!;
      map.delete(field);
      map.set(field, row);
    }
  };
  for (let i = 0; i < steps; i++) {
    const [[name, ...args], reply] = step(map, random, runner.nowMs);
    const where = `seed ${seed}, pages of ${pageBytes}, step ${i}: ${name} ${args.join(' ')}`;
    sortIf(runner.hash?.isPaged);
    assert.equal(runner.run([name!, 'k', ...args]), resp(reply), where);
    if (random.below(3) === 0) runner.flush();
    sortIf(runner.hash?.isPaged);
    runner.nowMs += random.below(random.below(12) === 0 ? 80 : 3);
    const due = [...map.values()].filter(
      ([field, , ms]) => ms > 0 && ms <= runner.nowMs && map.delete(field),
    );
    const before = runner.hash;
    const events = runner.expire(runner.nowMs + 0.5, {
      fields: random.below(8) === 0 ? 20 : 0,
      bytes: random.below(2000),
    });
    assert.deepEqual(
      events ?? [],
      due.length === 0 ? [] : map.size > 0 ? ['hexpired'] : ['hexpired', 'del'],
      where,
    );
    // Otherwise, a flat hash has hidden fields only just after a tree has shrunk.
    if (before?.isPaged === false && map.size > 0 && random.below(2) === 0) {
      const unpurged = new HashEditor(before);
      unpurged.expire(runner.nowMs);
      runner.values.set('k', unpurged.seal());
    }
    const [{ hash }, rows] = [runner, [...map.keys()].sort().map((field) => map.get(field)!)];
    assert.equal(hash?.size, rows.length || undefined, where);
    assert.equal(
      hash?.fieldState?.nextMs || Infinity,
      Math.min(...rows.map((row) => row[2] || Infinity)),
      where,
    );
    if (hash === undefined || i % 10 > 0) continue;
    forms.add(
      `${hash.isPaged ? 'paged' : 'flat'} ${hash.fieldState?.hiddenCount ? 'hiding' : hash.fieldState ? 'timed' : 'plain'}`,
    );
    checkReads(runner, rows, [...map.values()]);
    checkCopies(hash, rows, random.below(rows.length + 1));
  }
  return [...forms];
}

t.test('a hash with TTLs behaves like a map, flat or paged', async (t) => {
  t.ok(compare(1, Number.POSITIVE_INFINITY, 150).includes('flat timed'));
  t.ok(compare(2, 32, 300).includes('paged hiding'));
});

longTest('it does so with any page size, and in every form', async (t) => {
  const forms = [16, 64, 150, 200, 220].flatMap((pageBytes) => compare(pageBytes, pageBytes, 700));
  t.equal(new Set(forms).size, 6, [...new Set(forms)].join());
});
