/** The arguments, errors and replies that the commands on streams share. */
import type { KvError } from '../../base/errors.ts';
import { spend } from '../../base/work-meter.ts';
import type { GroupEditor } from '../../collections/stream/group-editor.ts';
import {
  formatId,
  ID_MAX,
  ID_MIN,
  ID_PART_MAX,
  justAfter,
  parseId,
  type StreamId,
} from '../../collections/stream/id.ts';
import type { StreamEntry } from '../../collections/stream/layout.ts';
import { badArgument } from './arguments.ts';
import type { Reply } from './reply.ts';
import type { Workspace } from './workspace.ts';

/** The defaults of their definitions. */
export const STREAM_COMMAND = { since: '5.0.0' } as const;

const ID_STEPS = 50;
const QUOTED_BYTES_MAX = 128;

export function optionalId(text: string, defaultSequence?: bigint): StreamId | undefined {
  spend(ID_STEPS);
  return parseId(text, defaultSequence);
}

export function idArgument(text: string, defaultSequence?: bigint): StreamId {
  const id = optionalId(text, defaultSequence);
  if (id === undefined) throw badArgument('Invalid stream ID specified as stream command argument');
  return id;
}

/** An id, `-` or `+`. */
export function idOrExtreme(text: string, defaultSequence?: bigint): StreamId {
  return text === '-' ? ID_MIN : text === '+' ? ID_MAX : idArgument(text, defaultSequence);
}

/** The start of an interval, as an inclusive bound. */
export function lowerBound(text: string): string {
  if (!text.startsWith('(')) return idOrExtreme(text);
  const id = idArgument(text.slice(1));
  if (id === ID_MAX) throw badArgument('invalid start ID for the interval');
  return justAfter(id);
}

/** The end of an interval, as an exclusive bound. */
export function upperBound(text: string): string {
  if (!text.startsWith('(')) return justAfter(idOrExtreme(text, ID_PART_MAX));
  const id = idArgument(text.slice(1), ID_PART_MAX);
  if (id === ID_MIN) throw badArgument('invalid end ID for the interval');
  return id;
}

/** It ends at a NUL, as in Redis. A script would otherwise lose the rest of the error. */
export function quoted(text: string): string {
  return `'${text.slice(0, QUOTED_BYTES_MAX).split('\0')[0]}'`;
}

/** @param key empty if the operation does not know it. @param suffix ends the error's text. */
export function requireGroup(keys: Workspace, key: string, name: string, suffix = ''): GroupEditor {
  const group = keys.open(key, 'stream').group(name);
  if (group !== undefined) return group;
  throw badArgument(
    `NOGROUP No such key ${key && `${quoted(key)} `}or consumer group ${quoted(name)}${suffix}`,
  );
}

/** For a stream that exists. */
export function noSuchGroup(key: string, name: string): KvError {
  return badArgument(
    `NOGROUP No such consumer group ${quoted(name)}${key && ` for key name ${quoted(key)}`}`,
  );
}

export function subcommandSyntaxError(container: string, name: string): KvError {
  return badArgument(`unknown subcommand or wrong number of arguments for '${name}'. Try ${container} HELP.`);
}

/** Never negative, although the time may come from a clock that is ahead. */
export function idleMs({ nowMs }: Workspace, sinceMs: number): number {
  return Math.max(0, nowMs - sinceMs);
}

export function idReply(id: StreamId): Reply {
  spend(ID_STEPS);
  return formatId(id);
}

export function entryReply({ id, fields }: StreamEntry): Reply {
  return [idReply(id), fields];
}
