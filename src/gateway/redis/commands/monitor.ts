/** MONITOR. */
import { MonitorOutput } from '../clients/monitor-output.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { OK } from '../replies.ts';

export const MONITOR: Command = {
  name: 'monitor',
  isForbiddenInMulti: true,
  flags: ['admin', 'noscript', 'loading', 'stale'],
  group: 'server',
  summary: 'Streams the commands that all nodes receive.',
  since: '1.0.0',
  order: 'alone',
  begin: monitor,
};

function monitor(context: CommandContext): void {
  const { session, host } = context;
  if (session.waitRefusal !== undefined)
    return context.fail('ERR MONITOR needs a Redis connection; over HTTP, use GET /v1/monitor/events');
  if (session.monitor !== undefined) return context.reply(OK);
  const output = new MonitorOutput(session);
  const announced = host.notify.feed.open(output);
  session.monitor = output;
  announced
    .then(() => {
      output.start();
      context.reply(OK);
    })
    .catch(session.faults.onFault);
}
