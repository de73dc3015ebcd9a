/** The subcommands of XINFO. */

import type { StreamEditor } from '../../collections/stream/editor.ts';
import type { GroupEditor } from '../../collections/stream/group-editor.ts';
import { badArgument, integer, keyword } from './arguments.ts';
import { inGroup } from './command.ts';
import { mapReply, type Reply } from './reply.ts';
import {
  entryReply,
  idleMs,
  idReply,
  noSuchGroup,
  STREAM_COMMAND,
  subcommandSyntaxError,
} from './stream-arguments.ts';
import { activeMsOf } from './stream-consumers.ts';
import { Progress } from './stream-progress.ts';
import type { Workspace } from './workspace.ts';

type Fields = Readonly<Record<string, Reply>>;

const XINFO = { ...STREAM_COMMAND, access: 'read' } as const;
const FULL_COUNT_DEFAULT = 10;
const ENTRIES_PER_RADIX_KEY = 100;

export const STREAM_INFO_COMMANDS = inGroup('stream', [
  {
    ...XINFO,
    name: 'xinfo|stream',
    syntax: 'key [full: FULL [COUNT count]]',
    summary: 'Describes a stream.',
    run([key, ...options], keys) {
      const stream = existingStream(keys, key!);
      const contents =
        options.length === 0 ? briefContents(stream) : fullContents(stream, parseFull(options));
      return fieldsReply({ ...countersOf(stream), ...contents });
    },
  },
  {
    ...XINFO,
    name: 'xinfo|groups',
    syntax: 'key',
    summary: 'Describes the consumer groups of a stream.',
    run([key], keys) {
      const stream = existingStream(keys, key!);
      const progress = new Progress(stream);
      return stream.groups().map((group) =>
        fieldsReply({
          name: group.name,
          consumers: group.state.consumerCount,
          pending: group.countPending(),
          ...positionOf(group, progress),
        }),
      );
    },
  },
  {
    ...XINFO,
    name: 'xinfo|consumers',
    syntax: 'key group',
    quotesKey: true,
    summary: 'Describes the consumers of a group.',
    run([key, groupName], keys) {
      const consumers = existingStream(keys, key!).group(groupName!)?.consumers();
      if (consumers === undefined) throw noSuchGroup(key!, groupName!);
      return consumers.map((consumer) => {
        const { name, pendingCount, seenMs } = consumer;
        const activeMs = activeMsOf(consumer);
        const inactive = activeMs === undefined ? -1 : idleMs(keys, activeMs);
        return fieldsReply({ name, pending: pendingCount, idle: idleMs(keys, seenMs), inactive });
      });
    },
  },
]);

function existingStream(keys: Workspace, key: string): StreamEditor {
  const stream = keys.open(key, 'stream');
  if (!stream.exists) throw badArgument('no such key');
  return stream;
}

/** @returns the most items in each list of entries. */
function parseFull(options: readonly string[]): number {
  const hasCount = options.length === 3 && keyword(options[1]) === 'COUNT';
  if (keyword(options[0]) !== 'FULL' || (options.length > 1 && !hasCount))
    throw subcommandSyntaxError('XINFO', 'stream');
  const count = hasCount ? integer(options[2]!) : -1;
  return count < 0 ? FULL_COUNT_DEFAULT : count || Number.POSITIVE_INFINITY;
}

function countersOf(stream: StreamEditor): Fields {
  const { lastId, maxDeletedId, entriesAdded } = stream.state;
  // There is no radix tree, but clients expect these fields.
  const radixKeys = Math.ceil(stream.size / ENTRIES_PER_RADIX_KEY);
  return {
    length: stream.size,
    'radix-tree-keys': radixKeys,
    'radix-tree-nodes': radixKeys + 1,
    'last-generated-id': idReply(lastId),
    'max-deleted-entry-id': idReply(maxDeletedId),
    'entries-added': entriesAdded,
    'recorded-first-entry-id': idReply(stream.firstId()),
  };
}

function briefContents(stream: StreamEditor): Fields {
  const entryAt = (rank: number) =>
    stream.size === 0 ? undefined : entryReply(stream.range(rank, rank + 1)[0]!);
  return { groups: stream.groupCount, 'first-entry': entryAt(0), 'last-entry': entryAt(stream.size - 1) };
}

function fullContents(stream: StreamEditor, count: number): Fields {
  const progress = new Progress(stream);
  const groups = stream.groups().map((group) =>
    fieldsReply({
      name: group.name,
      ...positionOf(group, progress),
      'pel-count': group.countPending(),
      pending: group
        .pending({ count })
        .map(({ id, consumer, deliveredMs, deliveries }) => [idReply(id), consumer, deliveredMs, deliveries]),
      consumers: fullConsumers(group, count),
    }),
  );
  return { entries: stream.range(0, count).map(entryReply), groups };
}

function fullConsumers(group: GroupEditor, count: number): Reply {
  const consumers = group.consumers();
  return group.pendingOfEach(consumers, count).map((pending, i) => {
    const { name, seenMs, pendingCount } = consumers[i]!;
    return fieldsReply({
      name,
      'seen-time': seenMs,
      'active-time': activeMsOf(consumers[i]!) ?? -1,
      'pel-count': pendingCount,
      pending: pending.map(({ id, deliveredMs, deliveries }) => [idReply(id), deliveredMs, deliveries]),
    });
  });
}

function positionOf({ state }: GroupEditor, progress: Progress): Fields {
  return {
    'last-delivered-id': idReply(state.lastId),
    'entries-read': state.entriesRead,
    lag: progress.lagOf(state),
  };
}

function fieldsReply(fields: Fields): Reply {
  return mapReply(Object.entries(fields));
}
