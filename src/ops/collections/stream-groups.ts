/** The subcommands of XGROUP. */

import { errorFor } from '../../base/errors.ts';
import type { StreamEditor } from '../../collections/stream/editor.ts';
import type { GroupEditor } from '../../collections/stream/group-editor.ts';
import { badArgument, integer, keyword } from './arguments.ts';
import { inGroup } from './command.ts';
import { OK } from './reply.ts';
import {
  idArgument,
  idOrExtreme,
  noSuchGroup,
  STREAM_COMMAND,
  subcommandSyntaxError,
} from './stream-arguments.ts';
import { createConsumer } from './stream-consumers.ts';
import type { Workspace } from './workspace.ts';

const XGROUP = { ...STREAM_COMMAND, access: 'blind', quotesKey: true } as const;

export const STREAM_GROUP_COMMANDS = inGroup('stream', [
  {
    ...XGROUP,
    name: 'xgroup|create',
    syntax: 'key group <id-selector: id|$> [MKSTREAM] [ENTRIESREAD entries-read:integer]',
    grows: true,
    summary: 'Creates a consumer group that starts after an id.',
    run([key, name, id, ...options], keys) {
      const { mayCreate, entriesRead } = parseOptions('create', options);
      const stream = mayCreate ? keys.open(key!, 'stream') : existingStream(keys, key!);
      if (options.length > 3) throw subcommandSyntaxError('XGROUP', 'create');
      const lastId = id === '$' ? stream.state.lastId : idArgument(id!);
      if (stream.group(name!) !== undefined) throw errorFor('groupExists');
      stream.createGroup(name!, { lastId, entriesRead });
      return OK;
    },
  },
  {
    ...XGROUP,
    name: 'xgroup|setid',
    syntax: 'key group <id-selector: id|$> [ENTRIESREAD entries-read:integer]',
    summary: 'Makes a consumer group continue after an id.',
    run([key, name, id, ...options], keys) {
      const { entriesRead } = parseOptions('setid', options);
      const group = existingGroup(keys, key!, name!);
      if (options.length > 2) throw subcommandSyntaxError('XGROUP', 'setid');
      const lastId = id === '$' ? keys.open(key!, 'stream').state.lastId : idOrExtreme(id!);
      group.moveTo({ lastId, entriesRead });
      keys.notify(key!, 'xgroup-setid');
      return OK;
    },
  },
  {
    ...XGROUP,
    name: 'xgroup|destroy',
    syntax: 'key group',
    summary: 'Deletes a consumer group with its consumers and pending entries.',
    run([key, name], keys) {
      const group = existingStream(keys, key!).group(name!);
      group?.destroy();
      return Number(group !== undefined);
    },
  },
  {
    ...XGROUP,
    name: 'xgroup|createconsumer',
    syntax: 'key group consumer',
    grows: true,
    since: '6.2.0',
    summary: 'Adds a consumer to a group.',
    run([key, name, consumer], keys) {
      const group = existingGroup(keys, key!, name!);
      if (group.consumer(consumer!) !== undefined) return 0;
      createConsumer(keys, group, consumer!);
      return 1;
    },
  },
  {
    ...XGROUP,
    name: 'xgroup|delconsumer',
    syntax: 'key group consumer',
    summary: 'Deletes a consumer with its pending entries, and counts them.',
    run: ([key, name, consumer], keys) => existingGroup(keys, key!, name!).deleteConsumer(consumer!),
  },
]);

function parseOptions(subcommand: 'create' | 'setid', options: readonly string[]) {
  let [mayCreate, entriesRead] = [false, -1];
  for (let i = 0; i < options.length; i++) {
    const option = keyword(options[i]);
    if (option === 'MKSTREAM' && subcommand === 'create') mayCreate = true;
    else if (option === 'ENTRIESREAD' && i + 1 < options.length) entriesRead = integer(options[++i]!);
    else throw subcommandSyntaxError('XGROUP', subcommand);
    if (entriesRead < -1) throw badArgument('value for ENTRIESREAD must be positive or -1');
  }
  return { mayCreate, entriesRead: entriesRead < 0 ? undefined : entriesRead };
}

function existingStream(keys: Workspace, key: string): StreamEditor {
  const stream = keys.open(key, 'stream');
  if (stream.exists) return stream;
  throw badArgument(
    'The XGROUP subcommand requires the key to exist. ' +
      'Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.',
  );
}

function existingGroup(keys: Workspace, key: string, name: string): GroupEditor {
  const group = existingStream(keys, key).group(name);
  if (group === undefined) throw noSuchGroup(key, name);
  return group;
}
