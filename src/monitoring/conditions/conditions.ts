/** Derives the one list of a cluster's conditions from its members' statuses, which may be of any release. */
import { CONDITION_SEVERITIES, type Condition } from '../../base/condition.ts';
import type { ReportedStatus } from '../../base/node-status.ts';
import { brokenLinks } from '../broken-links.ts';
import type { Availability } from '../failure-tolerance.ts';
import { reportedCondition } from '../member-condition.ts';
import { byName, type NodeReport, numberOf, text } from '../status-fields.ts';
import { absenceFinding, clusterFindings } from './cluster-findings.ts';
import { CONDITION_NAMES, type ConditionName, type Finding, KINDS, lineOf } from './kinds.ts';
import { nodeFindings } from './node-findings.ts';
import { linkFindings, requestFindings } from './request-findings.ts';
import { roomFindings } from './room-findings.ts';
import { setupFindings } from './setup-findings.ts';

export interface Viewpoint {
  /** The node whose view comes first, and whose conditions need no name. Default: the first; null for none. */
  readonly queried?: NodeReport | null;
  readonly availability?: Availability | undefined;
}

/** A finding, and the node whose status shows it, if one alone does. */
interface Sighting extends Finding {
  readonly by?: NodeReport;
}

/** The conditions that several statuses can give for the same absence. */
const ABSENCES: ReadonlySet<string> = new Set([
  'member-down',
  'member-unresponsive',
  'link-broken',
  'storage-failed',
]);

/** One condition for each cause, the worst first. */
export function conditionsOf(reports: readonly NodeReport[], viewpoint: Viewpoint = {}): Condition[] {
  const { queried = reports[0] ?? null } = viewpoint;
  const groups = new Map<string, Sighting[]>();
  for (const sighting of withoutExplained(sightingsOf(reports, queried, viewpoint.availability))) {
    const key = causeOf(sighting);
    groups.set(key, groups.get(key) ?? []);
    groups.get(key)!.push(sighting);
  }
  const rank = ({ name, severity }: Condition): number =>
    CONDITION_SEVERITIES.indexOf(severity) * CONDITION_NAMES.length +
    CONDITION_NAMES.indexOf(name as ConditionName);
  return Array.from(groups.values(), (group) => conditionOf(group, reports, queried)).sort(
    (a, b) => rank(a) - rank(b),
  );
}

/** What a node knows from its own status: one finding for each condition and member. */
export function ownFindings(status: ReportedStatus): Finding[] {
  const report = { name: text(status.name), address: text(status.address), status };
  const findings = withoutExplained(sightingsOf([report], report, undefined));
  return [...new Map(findings.map((finding) => [`${finding.name} ${finding.member}`, finding])).values()];
}

function sightingsOf(
  reports: readonly NodeReport[],
  queried: NodeReport | null,
  availability: Availability | undefined,
): Sighting[] {
  const seenBy = (by: NodeReport): Sighting[] => {
    const { status } = by;
    if (status === undefined) return [];
    const findings = [
      ...nodeFindings(status),
      ...roomFindings(status),
      ...setupFindings(status),
      ...clusterFindings(status, reports),
    ];
    return findings.map((finding) => ({ ...finding, by }));
  };
  const viewer = (queried ?? reports.find(({ status }) => status !== undefined))?.status ?? {};
  const silent = byName(reports)
    .filter(({ status }) => status === undefined)
    .map((report) => absenceFinding(reportedCondition(report, reports), report.problem, viewer, reports));
  const links = brokenLinks(reports);
  const linked = new Set(links.map(({ to }) => to));
  const sightings: Sighting[] = [
    ...(queried === null ? [] : seenBy(queried)),
    ...silent,
    ...byName(reports.filter((report) => report !== queried)).flatMap(seenBy),
  ];
  return [
    ...requestFindings(reports, availability),
    ...linkFindings(links),
    ...sightings.filter(
      ({ name, member }) => !(ABSENCES.has(name) && typeof member === 'string' && linked.has(member)),
    ),
  ];
}

function withoutExplained(sightings: readonly Sighting[]): Sighting[] {
  const explained = new Set<string>();
  for (const sighting of sightings) {
    for (const name of KINDS[sighting.name].explains ?? []) explained.add(`${name} ${subjectOf(sighting)}`);
    // A member describes its own condition better than its peers can.
    if (sighting.member === undefined) explained.add(`${sighting.name} ${subjectOf(sighting)} from outside`);
  }
  return sightings.filter((sighting) => {
    const key = `${sighting.name} ${subjectOf(sighting)}`;
    return !explained.has(key) && !(sighting.member !== undefined && explained.has(`${key} from outside`));
  });
}

/** Undefined for the whole cluster. */
function subjectOf({ member, by }: Sighting): string | undefined {
  return member === undefined ? by?.name : (member ?? undefined);
}

/** Equal for the sightings that make one line. */
function causeOf(sighting: Sighting): string {
  const { name, member, by } = sighting;
  if (typeof member === 'string') return `${ABSENCES.has(name) ? 'absence' : name} ${member}`;
  return member === null && by !== undefined ? name : lineOf(sighting);
}

/** The first sighting gives the words. */
function conditionOf(
  group: readonly Sighting[],
  reports: readonly NodeReport[],
  queried: NodeReport | null,
): Condition {
  const first = group[0]!;
  const { name, advice, member } = first;
  const { severity, effect, failsRequests = false } = KINDS[name];
  const witnesses = byName(group.flatMap(({ by }) => by ?? [])).map((report) => report.name);
  const isNamed =
    member === undefined
      ? group.some(({ by }) => by !== queried)
      : first.by !== undefined && first.by !== queried;
  const members = member === undefined ? witnesses : member === null ? [] : [member];
  const forMs =
    first.forMs ?? ageOf(first, member === undefined ? group.flatMap(({ by }) => by ?? []) : reports);
  const line = `${isNamed ? `${witnesses.join(', ')}: ` : ''}${lineOf(first)}`;
  return {
    name,
    severity,
    members,
    text: line,
    effect,
    failsRequests,
    advice,
    ...(forMs !== undefined && { forMs }),
  };
}

/** A single node may not see these, so they take the age of the latest of their causes. */
const CAUSES: Partial<Record<ConditionName, readonly string[]>> = {
  'no-quorum': ['no-quorum', 'recovery-blocked'],
  'no-room': ['disk-full', 'memory-full'],
  'link-broken': ['member-down', 'member-unresponsive'],
};

function ageOf({ name, member }: Finding, reports: readonly NodeReport[]): number | undefined {
  const ages = reports.flatMap(({ status }) => status?.conditionAges ?? []);
  const causes = CAUSES[name];
  const times = ages
    .filter(
      (age) =>
        causes?.includes(text(age.name)) ?? (age.name === name && age.member === (member ?? undefined)),
    )
    .map(({ forMs }) => numberOf(forMs));
  if (times.length === 0) return undefined;
  return causes === undefined ? Math.max(...times) : Math.min(...times);
}
