/** Compares the commands that the source has run, according to INFO commandstats, with those of Quoral. */
import { formatDuration } from '../../../src/base/duration.ts';
import { plural } from '../../../src/base/quantity.ts';
import type { Cluster } from './cluster.ts';
import { type Advice, adviceOn, MSET, spelling } from './command-advice.ts';
import { COMMAND_NAMES } from './command-names.ts';
import type { Difference, Finding, Unchecked } from './compatibility.ts';
import { showList, showName } from './names.ts';
import { textIn } from './replies.ts';
import { Refusal, type Source } from './source.ts';

interface Use {
  /** In lower case, and safe on a terminal. */
  readonly name: string;
  readonly calls: number;
}

/** A shorter time may have missed a weekly job. */
const SHORT_UPTIME_SECONDS = 7 * 86_400;

export async function checkCommands(source: Source, cluster: Cluster): Promise<Finding[]> {
  const reply = await source.send('INFO', 'commandstats');
  const statistics = textIn(reply) ?? '';
  // Real statistics count at least the commands of this run.
  if (!/^cmdstat_/m.test(statistics)) {
    const { cause } = new Refusal('INFO commandstats', reply);
    const message = `the commands that the applications use (${cause}); compare them with cli/docs/redis.md`;
    return [{ topic: 'commands', message }];
  }
  const uses = usesIn(statistics);
  const differences = differencesOf(uses);
  const isMsetAtomic =
    differences.some(({ topic }) => topic === MSET.topic) &&
    textIn(await cluster.send('QUORAL', 'MULTIKEY')) === 'atomic';
  return [
    ...differences.filter(({ topic }) => !(isMsetAtomic && topic === MSET.topic)),
    ...blindSpots(source, uses),
  ];
}

/** The most frequent first. An application cannot depend on a command that has never succeeded, as in a probe for a feature. */
function usesIn(statistics: string): Use[] {
  return [...statistics.matchAll(/^cmdstat_([^:\n]+):calls=(\d+)(?:.*failed_calls=(\d+))?/gm)]
    .filter(([, , calls, failed = 0]) => Number(calls) > Number(failed))
    .map(([, name, calls]) => ({ name: showName(name!).toLowerCase(), calls: Number(calls) }))
    .sort((a, b) => b.calls - a.calls || a.name.localeCompare(b.name));
}

function differencesOf(uses: readonly Use[]): Difference[] {
  const groups = new Map<string, Advice & { readonly counts: string[] }>();
  for (const { name, calls } of uses) {
    const advice = adviceOn(name, COMMAND_NAMES.has(name));
    if (advice === undefined) continue;
    const group = groups.get(advice.subject) ?? { ...advice, counts: [] };
    group.counts.push(`${spelling(name)} (${plural(calls, 'call')})`);
    groups.set(advice.subject, group);
  }
  return [...groups.values()].map(({ topic, subject, problem, remedy, counts }) => ({
    topic,
    subject,
    message: `the source ran ${showList(counts)}, ${problem}`,
    remedy,
  }));
}

/** What the statistics cannot show. */
function blindSpots(source: Source, uses: readonly Use[]): Unchecked[] {
  const seconds = Number(source.info('uptime_in_seconds'));
  const uptime = seconds < SHORT_UPTIME_SECONDS ? ` (${formatDuration(seconds * 1000)} ago)` : '';
  const messages = [
    `commands from before the source's last restart${uptime} or CONFIG RESETSTAT, and the options of commands; test the application against a copy`,
  ];
  if (source.isReplica)
    messages.push(
      "the commands of the primary's clients, because a replica sees only the effects of their writes; repeat the dry run on the primary",
    );
  const hasRun = (command: string) => uses.some(({ name }) => name === command);
  if (source.isAtLeast('redis', '8.4') && (hasRun('set') || hasRun('delex')))
    messages.push('whether SET or DELEX ran with IFDEQ or IFDNE, which Quoral refuses; use IFEQ or IFNE');
  if (hasRun('object'))
    messages.push(
      'the subcommands of OBJECT, which Redis counts separately only from version 7; Quoral has only OBJECT ENCODING',
    );
  return messages.map((message) => ({ topic: 'commands', message }));
}
