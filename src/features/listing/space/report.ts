/** Merges the members' surveys into the report that clients get. */
import { compareBytes, latin1, latin1Bytes, toBytes } from '../../../base/bytes.ts';
import { crc32 } from '../../../base/crc32.ts';
import { databaseOf, userKey } from '../../../base/databases.ts';
import { type KeyRange, prefixRange } from '../../../base/key-range.ts';
import { formatShare } from '../../../base/quantity.ts';
import { jsonBytes } from '../../../base/text-bytes.ts';
import { spend } from '../../../base/work-meter.ts';
import { SLOT_COUNT } from '../../../ring/slot.ts';
import {
  LARGEST_KEYS,
  type LargeKey,
  type SpaceReport,
  type SpaceRow,
} from '../../../wire/requests/space.ts';
import type { Answers } from './one-replica.ts';
import { folderAt } from './query.ts';
import type { SpaceQuery, Survey } from './rpc.ts';
import { addSums, bytesOf, marginOf, NO_SUMS, type Sums, usageOf } from './sums.ts';

/** A row with a wider margin rests on fewer than about ten sampled keys. Among a million small folders, some get a few by chance. */
const MARGIN_SHARE_MAX = 0.63;
/** Where folders are too many to send, one with less of the total is an arbitrary example, and gets no row. */
const CROWDED_SHARE_MIN = 1e-5;
const STEPS_PER_ROW = 200;

export function reportOf(query: SpaceQuery, limit: number, answers: Answers<Survey>): SpaceReport {
  const { replies, missingSlots } = answers;
  const surveys = replies.map(({ reply }) => reply);
  const gaps = surveys.flatMap((survey) => survey.gaps);
  const cutRows = surveys.filter(({ rest }) => bytesOf(rest) > 0).map(({ rows }) => new Map(rows));
  const prefixes: SpaceRow[] = [];
  let rest = surveys.reduce((sum, survey) => addSums(sum, survey.rest), NO_SUMS);
  const merged = mergeRows(surveys);
  const total = merged.reduce((sum, [, sums]) => addSums(sum, sums), rest);
  const bytesMin = cutRows.length === 0 ? 0 : CROWDED_SHARE_MIN * bytesOf(total);
  const isNoise = (sums: Sums) =>
    bytesOf(sums) < bytesMin || marginOf(sums) > MARGIN_SHARE_MAX * bytesOf(sums);
  for (const [name, sums] of merged) {
    const isFolder = name.length > 1;
    if (prefixes.length === limit || (isFolder && isNoise(sums))) {
      rest = addSums(rest, sums);
      continue;
    }
    const prefix = latin1(query.prefix) + name.slice(1);
    const { from, to } = prefixRange(name[0] + prefix);
    const isSampled = gaps.some(
      (gap) => gap.from < to && gap.to > from && (isFolder || !isInOneFolder(gap, query)),
    );
    prefixes.push({
      db: name.charCodeAt(0),
      ...jsonBytes('prefix', latin1Bytes(prefix)),
      isFolder,
      ...usageOf(sums, missingSlots === 0 && !isSampled && cutRows.every((rows) => rows.has(name))),
    });
  }
  const isExact = missingSlots === 0 && gaps.length === 0;
  const plans = replies.map(({ member, reply }) => `${member} ${reply.plan} ${reply.skipped.length}`);
  return {
    total: usageOf(total, isExact),
    prefixes,
    rest: usageOf(rest, isExact && prefixes.every((row) => row.isExact)),
    largest: largestOf(surveys),
    measuredKeys: surveys.reduce((sum, { measuredKeys }) => sum + measuredKeys, 0),
    sampleId: crc32(toBytes(plans.sort().join()), 0),
    missingSlots,
    warnings: warningsOf(answers),
  };
}

/** The largest first. */
function mergeRows(surveys: readonly Survey[]): [string, Sums][] {
  const merged = new Map<string, Sums>();
  for (const { rows } of surveys) {
    spend(STEPS_PER_ROW * rows.length);
    for (const [name, sums] of rows) merged.set(name, addSums(merged.get(name) ?? NO_SUMS, sums));
  }
  return [...merged].sort((a, b) => bytesOf(b[1]) - bytesOf(a[1]) || (a[0] < b[0] ? -1 : 1));
}

function isInOneFolder({ from, to }: KeyRange, query: SpaceQuery): boolean {
  return to <= (folderAt(from, query)?.to ?? '');
}

function largestOf(surveys: readonly Survey[]): LargeKey[] {
  return surveys
    .flatMap(({ largest }) => largest)
    .sort((a, b) => b.bytes - a.bytes || compareBytes(a.key, b.key))
    .slice(0, LARGEST_KEYS)
    .map(({ key, type, bytes, expiryMs }) => ({
      db: databaseOf(key),
      ...jsonBytes('key', userKey(key)),
      type,
      bytes,
      ...(expiryMs === 0 ? {} : { expiresAt: expiryMs }),
    }));
}

function warningsOf({ replies, failures, missingSlots }: Answers<Survey>): string[] {
  const outcome = missingSlots === 0 ? '; other replicas answered for its keys' : '';
  const warnings = [...failures]
    .map(([member, reason]) => `${member} was left out: ${reason}${outcome}`)
    .sort();
  if (missingSlots > 0)
    warnings.push(
      `about ${formatShare(missingSlots / SLOT_COUNT)} of the keys are missing: none of their replicas could answer`,
    );
  const blind = new Set(replies.filter(({ reply }) => reply.mayMissLarge).map(({ member }) => member));
  if (blind.size > 0)
    warnings.push(
      `the sample may miss or multiply large keys on ${[...blind].sort().join(', ')}: upgrade those nodes`,
    );
  return warnings;
}
