/** Prints the outcome of a migration, as text or JSON. */
import { compareBytes } from '../../../src/base/bytes.js';
import { formatDuration } from '../../../src/base/duration.js';
import { formatCount, plural } from '../../../src/base/quantity.js';
import { VALUE_TYPES } from '../../../src/collections/collection.js';
import { writeJson, writeLine } from '../../output/output.js';
import type { Session } from '../../session.js';
import { showBytes } from '../../text/byte-encoding.js';
import { type Findings, findingJson } from './findings.js';
import type { Migration, Mode } from './migration.js';

export interface Outcome {
  readonly mode: Mode;
  readonly migration: Migration;
  readonly findings: Findings;
  readonly warnings: readonly string[];
  /** The keys that the source evicted during the run, if it tells. */
  readonly evicted: number | undefined;
  readonly elapsedMs: number;
}

/** The JSON field that counts the keys without a problem, and the words for the keys with and without one. */
const WORDS = {
  import: { field: 'stored', passed: 'stored', failed: 'not copied', noneFailed: 'none failed' },
  'dry-run': {
    field: 'storable',
    passed: 'would store',
    failed: 'cannot be copied',
    noneFailed: 'all can be copied',
  },
  verify: { field: 'matching', passed: 'matched', failed: 'did not match', noneFailed: 'no differences' },
} as const;

export function report(session: Session, outcome: Outcome): Promise<void> {
  outcome.findings.listed.sort(
    (a, b) => a.reason.localeCompare(b.reason) || a.database - b.database || compareBytes(a.key, b.key),
  );
  return session.settings.json ? writeJson(session.output, jsonOf(outcome)) : writeText(session, outcome);
}

function jsonOf({
  mode,
  migration,
  findings,
  warnings,
  evicted,
  elapsedMs,
}: Outcome): Record<string, unknown> {
  return {
    keys: migration.keys,
    [WORDS[mode].field]: passedCount(migration),
    types: Object.fromEntries(VALUE_TYPES.map((type) => [type, migration.passed.get(type) ?? 0])),
    expired: migration.gone,
    evicted: evicted ?? null,
    failed: findings.total,
    reasons: Object.fromEntries(findings.counts),
    resent: migration.resent,
    elapsedMs: Math.round(elapsedMs),
    stopped: migration.stopped ?? null,
    warnings,
    failures: findings.listed.map(findingJson),
  };
}

async function writeText(
  { output, settings }: Session,
  { mode, migration, findings, evicted, elapsedMs }: Outcome,
): Promise<void> {
  for (const { database, key, message } of findings.listed)
    await writeLine(output, `db ${database} "${showBytes(key, settings.keys)}": ${message}`);
  const unlisted = findings.total - findings.listed.length;
  if (unlisted > 0)
    await writeLine(output, `and ${plural(unlisted, 'more key')}; --rejects FILE lists them all`);
  if (migration.stopped !== undefined) output.note(`kvcli: stopped before the end: ${migration.stopped}`);
  const [words, passed] = [WORDS[mode], passedCount(migration)];
  if (mode === 'verify' && passed === 0 && findings.counts.has('missing'))
    output.note('kvcli: --verify only compares; run the command without it to copy the keys');
  const types = VALUE_TYPES.map((type) => [type, migration.passed.get(type) ?? 0] as const);
  const parts = [
    `${words.passed} ${plural(passed, 'key')}${breakdown(types)} in ${formatDuration(elapsedMs)}`,
  ];
  if (migration.gone > 0) parts.push(`${formatCount(migration.gone)} expired or deleted meanwhile`);
  if (migration.resent > 0) parts.push(`${formatCount(migration.resent)} retried`);
  const { red } = output.colour;
  if (evicted) parts.push(red(`${formatCount(evicted)} evicted by the source`));
  if (findings.total > 0)
    parts.push(
      red(`${formatCount(findings.total)} ${words.failed}${breakdown([...findings.counts].sort())}`),
    );
  if (migration.stopped !== undefined) parts.push(red('incomplete'));
  else if (findings.total === 0) parts.push(words.noneFailed);
  await writeLine(output, parts.join('; '));
}

function passedCount({ passed }: Migration): number {
  return [...passed.values()].reduce((sum, count) => sum + count, 0);
}

/** For example ` (string 12, hash 3)`. */
function breakdown(counts: readonly (readonly [name: string, count: number])[]): string {
  const parts = counts
    .filter(([, count]) => count > 0)
    .map(([name, count]) => `${name} ${formatCount(count)}`);
  return parts.length === 0 ? '' : ` (${parts.join(', ')})`;
}
