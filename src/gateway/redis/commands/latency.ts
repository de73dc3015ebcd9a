/** LATENCY: latency spikes and per-command histograms. */
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import type { Reply } from '../replies.ts';
import type { LatencyEvent, LatencyMonitor } from '../statistics/latency-monitor.ts';
import type { CommandCounts } from '../statistics/statistics.ts';
import { containerCommand, helpCommand } from './container.ts';

const GRAPH_ROWS = 40;
const GRAPH_COLUMNS = 40;

export const LATENCY_COMMANDS: readonly Command[] = [
  containerCommand({
    name: 'latency',
    group: 'server',
    summary: 'Reports latency spikes and command latency on this node.',
    since: '2.8.13',
    shared: { flags: ['admin', 'noscript', 'loading', 'stale'] },
    subcommands: [
      {
        name: 'latest',
        summary: 'Returns the latest sample and the maximum latency of each event.',
        begin: (context) => context.reply(latest(context.host.latency)),
      },
      {
        name: 'history',
        syntax: 'event',
        summary: 'Returns the samples of an event as timestamp and milliseconds.',
        begin: (context, args) => context.reply(history(context.host.latency.find(args.text(2)))),
      },
      {
        name: 'reset',
        syntax: '[event ...]',
        summary: 'Clears the named events, or all, and returns how many were cleared.',
        begin: reset,
      },
      {
        name: 'histogram',
        syntax: '[command ...]',
        summary: 'Returns cumulative latency histograms of commands, in microseconds.',
        since: '7.0.0',
        begin: histogram,
      },
      {
        name: 'graph',
        syntax: 'event',
        summary: 'Returns a bar chart of the samples of an event.',
        begin: graph,
      },
      {
        name: 'doctor',
        summary: 'Returns a human-readable latency report with advice.',
        begin: (context) => {
          const text = doctor(
            context.host.latency.events(),
            context.host.load.clients.config.latencyThresholdMs,
          );
          context.reply((reply) => reply.verbatim(text));
        },
      },
      helpCommand('latency', '2.8.13', [
        ['LATEST', 'Return the latest sample and the maximum of each event.'],
        ['HISTORY <event>', 'Return the samples of an event.'],
        ['RESET [<event> ...]', 'Clear the samples of events (default: all).'],
        [
          'HISTOGRAM [<command> ...]',
          'Return latency histograms with power-of-two buckets (default: all commands).',
        ],
        ['GRAPH <event>', 'Return a bar chart of the samples of an event.'],
        ['DOCTOR', 'Return a human-readable latency report.'],
      ]),
    ],
  }),
];

function latest(latency: LatencyMonitor): Reply {
  const events = latency.events();
  return (reply) => {
    reply.array(events.length);
    for (const { name, samples, worstMs } of events) {
      const last = samples.at(-1)!;
      reply.value([name, last.unixSeconds, last.ms, worstMs]);
    }
  };
}

function history(event: LatencyEvent | undefined): Reply {
  const samples = event?.samples ?? [];
  return (reply) => reply.value(samples.map(({ unixSeconds, ms }) => [unixSeconds, ms]));
}

function reset(context: CommandContext, args: RequestArguments): void {
  const { latency } = context.host;
  const names = args.count === 2 ? latency.events().map(({ name }) => name as string) : textsFrom(args, 2);
  context.audit();
  const count = names.filter((name) => latency.reset(name)).length;
  context.reply((reply) => reply.integer(count));
}

/** Covers only commands that have been called. A container's name selects all its subcommands. */
function histogram(context: CommandContext, args: RequestArguments): void {
  const wanted = new Set(textsFrom(args, 2).map((name) => name.toLowerCase()));
  const isWanted = (name: string): boolean =>
    wanted.size === 0 || wanted.has(name) || wanted.has(name.slice(0, Math.max(0, name.indexOf('|'))));
  const chosen = [...context.host.statistics.commands].filter(
    ([name, { calls }]) => calls > 0 && isWanted(name),
  );
  context.reply((reply) =>
    reply.value(new Map(chosen.map(([name, counts]) => [name, distribution(counts)]))),
  );
}

function distribution({ calls, latency }: CommandCounts) {
  return { calls, histogram_usec: new Map(latency.cumulative()) };
}

function graph(context: CommandContext, args: RequestArguments): void {
  const event = context.host.latency.find(args.text(2));
  if (event === undefined) return context.fail(`ERR No samples available for event '${args.text(2)}'`);
  const text = bars(event, Math.floor(context.host.clock.wallMs() / 1000));
  context.reply((reply) => reply.verbatim(text));
}

/** One line per recent sample: its age, and a bar scaled to the longest sample shown. */
function bars({ name, samples, worstMs }: LatencyEvent, nowSeconds: number): string {
  const shown = samples.slice(-GRAPH_ROWS);
  const high = Math.max(...shown.map(({ ms }) => ms));
  const lines = shown.map(({ unixSeconds, ms }) => {
    const length = high === 0 ? 0 : Math.round((ms / high) * GRAPH_COLUMNS);
    return `${ago(nowSeconds - unixSeconds).padStart(4)} ago ${'#'.repeat(length).padEnd(GRAPH_COLUMNS)} ${ms} ms`;
  });
  return `${name}: last ${shown.length} samples, all-time high ${worstMs} ms\n${lines.join('\n')}\n`;
}

function ago(seconds: number): string {
  if (seconds < 60) return `${Math.max(0, seconds)}s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)}m`;
  return seconds < 86_400 ? `${Math.floor(seconds / 3600)}h` : `${Math.floor(seconds / 86_400)}d`;
}

function doctor(events: readonly LatencyEvent[], thresholdMs: number): string {
  if (events.length === 0) {
    return thresholdMs === 0
      ? 'Latency monitoring is disabled. Enable it with CONFIG SET latency-monitor-threshold <milliseconds>.\n'
      : `No command has taken ${thresholdMs} ms or more.\n`;
  }
  const lines = events.map(({ name, samples, worstMs }) => {
    const mean = samples.reduce((sum, { ms }) => sum + ms, 0) / samples.length;
    return `${name}: ${samples.length} samples, ${mean.toFixed(1)} ms on average, ${worstMs} ms at most.`;
  });
  const advice = [
    'SLOWLOG GET lists slow commands.',
    'INFO replication and QUORAL STATUS show slow or unreachable replicas, which can delay a quorum.',
    'With --fsync always, every write waits for the disks of its replicas.',
  ];
  return `${lines.join('\n')}\n\nWhere to look:\n${advice.map((line) => `- ${line}`).join('\n')}\n`;
}

function textsFrom(args: RequestArguments, first: number): string[] {
  const texts: string[] = [];
  for (let i = first; i < args.count; i++) texts.push(args.text(i));
  return texts;
}
