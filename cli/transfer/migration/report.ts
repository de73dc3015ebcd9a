/** Prints the outcome of a migration, as text or JSON. */
import { compareBytes, latin1 } from '../../../src/base/bytes.ts';
import { formatDuration } from '../../../src/base/duration.ts';
import { formatCount, plural } from '../../../src/base/quantity.ts';
import { VALUE_TYPES, type ValueType } from '../../../src/collections/collection.ts';
import { errorLine, viewError } from '../../output/error-view.ts';
import { writeJson, writeLine } from '../../output/output.ts';
import type { Session } from '../../session.ts';
import { FILTERED } from '../cluster-view.ts';
import type { Compatibility } from '../compatibility/compatibility.ts';
import type { Role } from '../redis/pipeline.ts';
import type { Mode } from './copier.ts';
import { type Finding, type Findings, findingJson, keyText } from './findings.ts';

export interface Tally {
  /** The keys that were handled. */
  readonly keys: number;
  /** The keys that were stored, could be stored or match, by type. */
  readonly passed: ReadonlyMap<ValueType, number>;
  /** The keys that expired or were deleted between the scan and the copy. */
  readonly gone: number;
  /** Why the run ended early. */
  readonly stopped: string | undefined;
  readonly follow?: {
    /** The changes that were copied. */
    readonly changes: number;
    /** How often a comparison of all keys began. */
    readonly comparisons: number;
    /** From the request to finish until the end. */
    readonly pauseMs: number | null;
  };
}

export interface Outcome {
  readonly mode: Mode;
  /** Of Redis. */
  readonly role: Role;
  readonly tally: Tally;
  /** The function libraries of an RDB file that were loaded, would be loaded or match. */
  readonly libraries?: number;
  /** From the dry run of an import. `warnings` has the same as text. */
  readonly compatibility: Compatibility | undefined;
  readonly findings: Findings;
  readonly warnings: readonly string[];
  /** Access rules may have hidden keys from the run. */
  readonly filtered: boolean;
  /** The keys that Redis evicted during the run, if it tells. */
  readonly evicted: number | undefined;
  /** The requests to the cluster that were retried. */
  readonly resent: number;
  readonly elapsedMs: number;
}

/** The JSON field that counts the keys without a problem, and the words for the keys with and without one. */
const WORDS = {
  copy: { field: 'stored', passed: 'stored', failed: 'not copied', noneFailed: 'none failed' },
  'dry-run': {
    field: 'storable',
    passed: 'would store',
    failed: 'cannot be copied',
    noneFailed: 'all can be copied',
  },
  verify: { field: 'matching', passed: 'matched', failed: 'did not match', noneFailed: 'no differences' },
} as const;

const FOLLOW_WORDS = { ...WORDS.copy, failed: 'did not match', noneFailed: 'both sides agree' };

/** Describes the failure that ends a run. */
export function stopReason(error: unknown): string {
  const view = viewError(error, 'reads');
  return errorLine(view, 'reads') + (view.advice === undefined ? '' : `; ${view.advice}`);
}

export function report(session: Session, outcome: Outcome): Promise<void> {
  outcome.findings.listed.sort(
    (a, b) => a.reason.localeCompare(b.reason) || a.database - b.database || compareBytes(a.key, b.key),
  );
  return session.settings.json ? writeJson(session.output, jsonOf(outcome)) : writeText(session, outcome);
}

function jsonOf({
  mode,
  tally,
  libraries,
  compatibility,
  findings,
  warnings,
  filtered,
  evicted,
  resent,
  elapsedMs,
}: Outcome): Record<string, unknown> {
  return {
    keys: tally.keys,
    [WORDS[mode].field]: passedCount(tally),
    types: Object.fromEntries(VALUE_TYPES.map((type) => [type, tally.passed.get(type) ?? 0])),
    ...(libraries !== undefined && { libraries }),
    expired: tally.gone,
    evicted: evicted ?? null,
    failed: findings.total,
    reasons: Object.fromEntries(findings.counts),
    resent,
    elapsedMs: Math.round(elapsedMs),
    stopped: tally.stopped ?? null,
    filtered,
    ...tally.follow,
    ...(compatibility && { compatibility }),
    warnings,
    failures: findings.listed.map(findingJson),
  };
}

async function writeText(
  session: Session,
  { mode, role, tally, libraries, findings, filtered, evicted, resent, elapsedMs }: Outcome,
): Promise<void> {
  const [{ output }, { follow }] = [session, tally];
  for (const finding of findings.listed)
    await writeLine(output, `${subjectOf(finding, session)}: ${finding.message}`);
  const unlisted = findings.total - findings.listed.length;
  if (unlisted > 0)
    await writeLine(output, `and ${plural(unlisted, 'more key')}; --rejects FILE lists them all`);
  if (tally.stopped !== undefined) output.note(`kvcli: stopped before the end: ${tally.stopped}`);
  const [words, passed] = [follow ? FOLLOW_WORDS : WORDS[mode], passedCount(tally)];
  if (mode === 'verify' && passed === 0 && findings.counts.has('missing'))
    output.note('kvcli: --verify only compares; run the command without it to copy the keys');
  const types = VALUE_TYPES.map((type) => [type, tally.passed.get(type) ?? 0] as const);
  const functions = libraries ? ` and ${plural(libraries, 'function library', 'function libraries')}` : '';
  const parts = [
    `${words.passed} ${plural(passed, 'key')}${breakdown(types)}${functions} in ${formatDuration(elapsedMs)}`,
  ];
  if (follow) parts.push(`followed ${plural(follow.changes, 'change')}`);
  if (typeof follow?.pauseMs === 'number') parts.push(`finishing took ${formatDuration(follow.pauseMs)}`);
  if (tally.gone > 0)
    parts.push(`${formatCount(tally.gone)} expired${libraries === undefined ? ' or deleted meanwhile' : ''}`);
  if (resent > 0) parts.push(`${formatCount(resent)} retried`);
  const { red } = output.colour;
  if (evicted) parts.push(red(`${formatCount(evicted)} evicted by the ${role}`));
  if (findings.total > 0)
    parts.push(
      red(`${formatCount(findings.total)} ${words.failed}${breakdown([...findings.counts].sort())}`),
    );
  if (tally.stopped !== undefined) parts.push(red('incomplete'));
  else if (findings.total === 0) parts.push(words.noneFailed);
  if (filtered) parts.push(FILTERED);
  await writeLine(output, parts.join('; '));
}

function subjectOf(finding: Finding, session: Session): string {
  return finding.reason === 'function'
    ? `function library ${latin1(finding.key)}`
    : keyText(finding, session);
}

function passedCount({ passed }: Tally): number {
  return [...passed.values()].reduce((sum, count) => sum + count, 0);
}

/** For example ` (string 12, hash 3)`. */
function breakdown(counts: readonly (readonly [name: string, count: number])[]): string {
  const parts = counts
    .filter(([, count]) => count > 0)
    .map(([name, count]) => `${name} ${formatCount(count)}`);
  return parts.length === 0 ? '' : ` (${parts.join(', ')})`;
}
