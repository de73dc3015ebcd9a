import type { Body } from '../../wire/body.ts';
import * as s from '../../wire/schema.ts';

/** The level of a stored configuration or identity that names none. */
export const BASE_LEVEL = 1;
/** A member behaves as at least this level, whatever its configuration says. */
export const FLOOR_LEVEL = 11;
/** The configuration names its acceptors, which are spread over zones. */
export const STORED_ACCEPTORS_LEVEL = 4;
/** A member's directory always has a stored grant. Below this level, it has a recovery state only after a loss. */
export const WITNESS_LEVEL = 8;
/** Members store the full-vote marker. An older release would not delete it before a copy. */
export const FULL_VOTE_LEVEL = 12;
/** A log may end with zeros. After a crash, an older release would take them for lost writes. */
export const ZERO_FILLED_LOGS_LEVEL = 12;
/** A small hash may store the order of its fields. An older release could not read it. */
export const FIELD_ORDER_LEVEL = 12;
/** A message may have an id, so that the sender of a forwarded transaction can repeat it. An older release would refuse it. */
export const MESSAGE_IDS_LEVEL = 12;
/** Redis connections are `strict` by default. Below this level, that mode has no groups, and is too slow. */
export const STRICT_PIPELINES_LEVEL = 12;
/** A lookup may ask for GC watermarks. An older release would take the message for malformed. */
export const LOOKUP_WATERMARKS_LEVEL = 12;
/** Pipelined commands may run as groups. An older release would refuse their messages. */
export const GROUPS_LEVEL = 12;
/** A restore may close the cluster to clients, and add only absent keys. An older release would ignore both. */
export const LOADING_LEVEL = 12;
/** Members note their changes for continuous backups. An older release would refuse those messages. */
export const INCREMENTS_LEVEL = 12;
/** A commit may have conditions on ranges. Their validation needs every member to report its tombstone GC. */
export const RANGE_CONDITIONS_LEVEL = 12;
/** Every member knows the operation `incrementExpiring`, which may be forwarded to any of them. */
export const EXPIRING_COUNTERS_LEVEL = 12;
/** A CHANGE may be a read. An older release would run it out of order. */
export const QUEUED_READS_LEVEL = 12;
/** A node stores its own copy of the cluster's settings. An older release would not keep it current. */
export const SETTINGS_COPY_LEVEL = 12;
/** The highest level that this version supports. */
export const FEATURE_LEVEL_MAX = FULL_VOTE_LEVEL;
/** The highest number that is valid as a level, in any version. */
const LEVEL_NUMBER_MAX = 0xffff;

export const levelSchema = s.integer(BASE_LEVEL, LEVEL_NUMBER_MAX);

/** The fields of a {@link LevelSupport}. The defaults describe the releases that omit them, so that those can be refused. */
export const supportFields = {
  floor: s.fallback(levelSchema, BASE_LEVEL),
  featureLevelMax: s.fallback(levelSchema, BASE_LEVEL),
  holdFeatureLevel: s.fallback(s.boolean, false),
};

/** The level support that a node advertises in JOIN, HELLO and WELCOME. */
export interface LevelSupport {
  /** The lowest level at which its software behaves. */
  readonly floor: number;
  /** The highest level that its software supports. */
  readonly featureLevelMax: number;
  /** It was started with `--hold-feature-level`, and blocks any rise of the cluster's level beyond the floor. */
  readonly holdFeatureLevel: boolean;
}

/** A member as one node sees it; `support` is undefined while that node cannot reach it. */
export interface MemberSupport {
  readonly name: string;
  readonly support: LevelSupport | undefined;
}

/** A member that keeps the cluster from the next level. */
export interface LevelBlocker {
  readonly name: string;
  readonly reason: 'older-version' | 'held' | 'unreachable';
}

/** The number in a configuration. Only an agreement raises it, so in older data it may be below the floor. */
export function storedLevelOf(config: { readonly featureLevel?: number } | undefined): number {
  return config?.featureLevel ?? BASE_LEVEL;
}

/** The level at which the members of a configuration behave; {@link BASE_LEVEL} without one. */
export function featureLevelOf(config: { readonly featureLevel?: number } | undefined): number {
  return config === undefined ? BASE_LEVEL : Math.max(FLOOR_LEVEL, storedLevelOf(config));
}

/** The support that a node with these options advertises. */
export function ownSupport(options: Partial<LevelSupport>): LevelSupport {
  const { featureLevelMax = FEATURE_LEVEL_MAX, holdFeatureLevel = false } = options;
  return { floor: FLOOR_LEVEL, featureLevelMax, holdFeatureLevel };
}

/** The support advertised in a HELLO or WELCOME. */
export function parseSupport(body: Body): LevelSupport {
  return s.parse(s.map(supportFields), body)!;
}

/** The highest level that a node agrees to enter from the `current` one. A hold below its floor would keep nothing back. */
export function willingLevel(current: number, support: LevelSupport | undefined): number {
  if (support === undefined) return current;
  return Math.max(current, support.holdFeatureLevel ? support.floor : support.featureLevelMax);
}

/** The highest level that all members agree to enter; `current` when any of them blocks the next one. */
export function reachableLevel(current: number, members: readonly MemberSupport[]): number {
  return Math.min(...members.map(({ support }) => willingLevel(current, support)));
}

/** The members that keep the cluster at the `current` level, and why. */
export function levelBlockers(current: number, members: readonly MemberSupport[]): LevelBlocker[] {
  return members.flatMap(({ name, support }): LevelBlocker[] => {
    if (support === undefined) return [{ name, reason: 'unreachable' }];
    if (support.featureLevelMax <= current) return [{ name, reason: 'older-version' }];
    return support.holdFeatureLevel ? [{ name, reason: 'held' }] : [];
  });
}

/** Why the node `name` cannot take part in a cluster at `level`, or undefined if it can. */
export function supportProblem(name: string, featureLevelMax: number, level: number): string | undefined {
  if (featureLevelMax >= level) return undefined;
  const cause = `the cluster is at feature level ${level}, but ${name} supports only level ${featureLevelMax}`;
  return `${cause}: upgrade kvd on ${name}`;
}

/** Why the node `name` cannot take part in the cluster of `config`, or undefined if it can. */
export function peerProblem(
  name: string,
  { floor, featureLevelMax }: LevelSupport,
  config: { readonly featureLevel?: number },
): string | undefined {
  const level = storedLevelOf(config);
  if (level >= FLOOR_LEVEL) return supportProblem(name, featureLevelMax, level);
  if (floor >= FLOOR_LEVEL) return undefined;
  const cause = `${name} would run at feature level ${level}, but other members already run at level ${FLOOR_LEVEL}`;
  return `${cause}: upgrade kvd on ${name} to 0.9.0 or later`;
}

const RING_LEVELS = s.map({ floor: supportFields.floor, featureLevel: s.fallback(levelSchema, BASE_LEVEL) });

/** Whether the member that sent this reply to RING behaves as a level below the floor. */
export function isBelowFloor(ring: Body): boolean {
  const { floor, featureLevel } = s.parse(RING_LEVELS, ring)!;
  return Math.max(floor, featureLevel) < FLOOR_LEVEL;
}
