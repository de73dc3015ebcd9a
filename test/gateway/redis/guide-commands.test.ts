/** The command list in the Redis guide matches the command table. To update the list, copy it from the test failure. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import type { CommandGroup, KnownCommand } from '../../../src/gateway/redis/catalog/command.ts';
import { COMMANDS } from '../../../src/gateway/redis/commands/all.ts';
import { projectRoot } from '../../support/project-root.ts';

const GROUPS: readonly [CommandGroup, string][] = [
  ['string', 'Strings'],
  ['hash', 'Hashes'],
  ['set', 'Sets'],
  ['sorted-set', 'Sorted sets'],
  ['list', 'Lists'],
  ['stream', 'Streams'],
  ['hyperloglog', 'HyperLogLog'],
  ['geo', 'Geospatial'],
  ['generic', 'Keys'],
  ['pubsub', 'Pub/sub'],
  ['transactions', 'Transactions'],
  ['scripting', 'Scripts'],
  ['connection', 'Connection'],
  ['server', 'Server'],
  ['cluster', 'Cluster'],
  ['sentinel', 'Sentinel'],
  ['quoral', 'Quoral'],
];

function names(command: KnownCommand): string {
  const name = command.name.toUpperCase();
  const subcommands = command.subcommands?.map((each) => each.name.toUpperCase()) ?? [];
  return subcommands.length === 0 ? name : `${name} (${subcommands.join(', ')})`;
}

function list(): string {
  const rows = GROUPS.map(([group, title]) => {
    const members = COMMANDS.commands.filter((command) => command.group === group);
    return `| ${title} | ${members.map(names).join(', ')} |`;
  });
  return ['| | Commands |', '|---|---|', ...rows].join('\n');
}

t.test('the guide lists exactly the commands in the table', async (t) => {
  const guide = readFileSync(join(projectRoot(), 'cli/docs/redis.md'), 'utf8');
  const [, listed] = /<!-- commands: [^>]*-->\n([\s\S]*?)\n?<!-- end of commands -->/.exec(guide) ?? [];
  t.equal(listed, list());
  t.equal(
    COMMANDS.commands.filter(({ group }) => !GROUPS.some(([known]) => known === group)).length,
    0,
    'every group is shown',
  );
});
