/** Parses and validates the body of CHANGE_CLUSTER, and turns it into a function on configurations. */
import { definite } from '../../base/errors.ts';
import { COPY_RATE_MAX, COPY_RATE_MIN, REPLICAS_MAX } from '../../base/limits.ts';
import { arrayField, type Body, integerField, stringField } from '../../wire/body.ts';
import { type ClusterConfig, type Member, memberNamed, nameProblem } from '../config/cluster-config.ts';
import {
  abort,
  join,
  leave,
  pause,
  replace,
  requireOwner,
  requireReplicas,
  reshape,
  setReplicas,
  throttle,
} from '../config/config-changes.ts';
import { WEIGHT_MAX } from '../config/layout.ts';
import { type Quorums, setQuorums } from '../config/quorum-change.ts';

export interface ChangeRequest {
  /** See `Change` in `agreement.ts` for `wasProposed`. */
  readonly change: (config: ClusterConfig, wasProposed?: boolean) => ClusterConfig;
  /** Members that the operator declares permanently lost. */
  readonly dead: readonly string[];
  /** Members that must transfer their data, and therefore must be running. */
  readonly draining: readonly string[];
}

/** The valid values of the `change` field. */
export const CHANGE_KINDS = [
  'leave',
  'remove',
  'replace',
  'weight',
  'zone',
  'replicas',
  'quorum',
  'abort',
  'pause',
  'resume',
  'throttle',
] as const;

/** The fields that each kind of change allows. `join` is valid only in a plan. */
export const CHANGE_FIELDS: ReadonlyMap<string, readonly string[]> = new Map([
  ['leave', ['name', 'force']],
  ['remove', ['names', 'name', 'acceptLoss', 'force']],
  ['replace', ['name', 'by', 'dead', 'acceptLoss', 'force']],
  ['weight', ['name', 'weight', 'force']],
  ['zone', ['name', 'zone', 'force']],
  ['replicas', ['replicas', 'force']],
  ['quorum', ['readQuorum', 'writeQuorum', 'force']],
  ['abort', ['force']],
  ['pause', ['force']],
  ['resume', ['force']],
  ['throttle', ['bytesPerSecond', 'force']],
  ['join', ['name', 'weight', 'zone']],
]);

const ZONE_PATTERN = /^[\w.-]{0,64}$/;
const NO_MEMBERS: readonly string[] = [];

/** @throws KvError `BAD_REQUEST` if the change is not one of {@link CHANGE_KINDS}, or a field is missing or invalid. */
export function parseChangeRequest(body: Body): ChangeRequest {
  requireFields(body);
  const { change, dead = NO_MEMBERS, draining = NO_MEMBERS } = parseChange(body);
  const isForced = body.force === true;
  return {
    change: (config, wasProposed = false) => {
      const next = requireOwner(config, change(config, wasProposed));
      return isForced ? next : requireReplicas(config, next);
    },
    dead,
    draining: isForced ? NO_MEMBERS : draining,
  };
}

function parseChange(body: Body): Pick<ChangeRequest, 'change'> & Partial<ChangeRequest> {
  const kind = CHANGE_KINDS.find((known) => known === body.change);
  switch (kind) {
    case 'leave': {
      const name = textOf(body, 'name');
      const change = unlessLeaving([name], 'alive', (config) => leave(config, name, 'alive'));
      return { change, draining: [name] };
    }
    case 'remove': {
      const dead = namesOf(body);
      const isLossAccepted = body.acceptLoss === true;
      const remove = (config: ClusterConfig): ClusterConfig =>
        dead.reduce<ClusterConfig>((next, each) => leave(next, each, 'dead', isLossAccepted), config);
      const change = unlessLeaving(dead, 'dead', (config) => ({
        ...remove(config),
        epoch: config.epoch + 1,
      }));
      return { change, dead };
    }
    case 'replace': {
      const [name, by] = [textOf(body, 'name'), textOf(body, 'by')];
      const how = body.dead === true ? 'dead' : 'alive';
      const isLossAccepted = how === 'dead' && body.acceptLoss === true;
      const change = unlessLeaving([name], how, (config) => replace(config, name, by, how, isLossAccepted));
      return { change, [how === 'dead' ? 'dead' : 'draining']: [name] };
    }
    case 'weight': {
      const [name, weight] = [textOf(body, 'name'), weightOf(body)];
      return { change: (config) => reshape(config, name, { weight }) };
    }
    case 'zone': {
      const [name, zone] = [textOf(body, 'name'), zoneOf(body)];
      return { change: (config) => reshape(config, name, { zone }) };
    }
    case 'replicas': {
      const replicas = integerField(body, 'replicas', 0, 99) ?? -1;
      return { change: (config) => setReplicas(config, replicas) };
    }
    case 'quorum': {
      const given = quorumsOf(body);
      return { change: (config) => setQuorums(config, given, body.force === true) };
    }
    case 'abort':
      return { change: abort };
    case 'pause':
    case 'resume':
      return { change: (config) => pause(config, kind === 'pause') };
    case 'throttle': {
      const rate = rateOf(body);
      return { change: (config) => throttle(config, rate) };
    }
    case undefined:
      throw definite('BAD_REQUEST', `unknown change: expected one of ${CHANGE_KINDS.join(', ')}`);
  }
}

/** A hypothetical join, for a plan. Only the node itself can request a real one. @throws KvError `BAD_REQUEST`. */
export function plannedJoin(body: Body): (config: ClusterConfig) => ClusterConfig {
  requireFields(body);
  const name = textOf(body, 'name');
  const problem = nameProblem(name);
  if (problem !== undefined) throw definite('BAD_REQUEST', problem);
  const share = {
    weight: body.weight === undefined ? 1 : weightOf(body),
    zone: body.zone === undefined ? '' : zoneOf(body),
  };
  return (config) => {
    if (config.members.some((member) => member.name === name))
      throw definite('BAD_REQUEST', `a member named ${name} already exists: choose another name`);
    return join(config, { name, identity: '', address: '', ...share });
  };
}

/** Rejects unknown fields. Ignoring a typo would be harmful: `throttle` without its rate removes the limit. */
function requireFields(body: Body): void {
  const known = CHANGE_FIELDS.get(stringField(body, 'change') ?? '');
  const unknownField = Object.keys(body).find((field) => !isKnown(body, field, known));
  if (unknownField === undefined || known === undefined) return;
  const message = `unknown field ${JSON.stringify(unknownField)} in change "${String(body.change)}" (allowed: ${known.join(', ')})`;
  throw definite('BAD_REQUEST', message);
}

function isKnown(body: Body, field: string, known: readonly string[] | undefined): boolean {
  return (
    field === 'change' || field === 'plan' || body[field] === undefined || known?.includes(field) === true
  );
}

/**
 * Makes a leave idempotent across attempts. Asking a leaving member to leave is normally an error, but if this change
 * was proposed before, the member may be leaving because of it.
 */
function unlessLeaving(
  names: readonly string[],
  how: Member['leaving'],
  change: (config: ClusterConfig) => ClusterConfig,
): ChangeRequest['change'] {
  return (config, wasProposed = false) => {
    const isLeaving = (name: string): boolean => {
      const known = memberNamed(config, name);
      return known === undefined || known.leaving === how;
    };
    return wasProposed && names.every(isLeaving) ? config : change(config);
  };
}

function namesOf(body: Body): readonly string[] {
  const names = arrayField(body, 'names') ?? [textOf(body, 'name')];
  const texts = names.filter((each): each is string => typeof each === 'string');
  if (texts.length === 0 || texts.length < names.length)
    throw definite('BAD_REQUEST', '"names" must be a non-empty list of member names');
  const duplicate = texts.find((each, i) => texts.indexOf(each) < i);
  if (duplicate !== undefined) throw definite('BAD_REQUEST', `${duplicate} is listed twice`);
  return texts;
}

function weightOf({ weight }: Body): number {
  if (typeof weight === 'number' && weight >= 0 && weight <= WEIGHT_MAX) return weight;
  throw definite('BAD_REQUEST', `weight must be between 0 and ${WEIGHT_MAX}, not ${JSON.stringify(weight)}`);
}

function quorumsOf(body: Body): Partial<Quorums> {
  const fields = ['readQuorum', 'writeQuorum'].filter((field) => body[field] !== undefined);
  if (fields.length === 0)
    throw definite('BAD_REQUEST', 'change "quorum" requires "readQuorum" or "writeQuorum"');
  const invalid = fields.find((field) => integerField(body, field, 0, REPLICAS_MAX) === undefined);
  if (invalid === undefined) return Object.fromEntries(fields.map((field) => [field, body[field]]));
  throw definite(
    'BAD_REQUEST',
    `${invalid} must be an integer from 1 to ${REPLICAS_MAX}, or 0 for a majority`,
  );
}

/** Undefined means no limit. */
function rateOf({ bytesPerSecond: rate }: Body): number | undefined {
  if (rate === undefined || rate === null) return undefined;
  if (Number.isInteger(rate) && (rate as number) >= COPY_RATE_MIN && (rate as number) <= COPY_RATE_MAX)
    return rate as number;
  throw definite(
    'BAD_REQUEST',
    `bytesPerSecond must be an integer from ${COPY_RATE_MIN} to ${COPY_RATE_MAX}; omit it for no limit`,
  );
}

function zoneOf(body: Body): string {
  const zone = textOf(body, 'zone');
  if (ZONE_PATTERN.test(zone)) return zone;
  throw definite('BAD_REQUEST', 'zone must have at most 64 letters, digits, ".", "_" or "-"');
}

function textOf(body: Body, field: string): string {
  const text = stringField(body, field);
  if (text === undefined)
    throw definite('BAD_REQUEST', `change "${String(body.change)}" requires "${field}"`);
  return text;
}
