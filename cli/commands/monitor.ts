/** `kvcli monitor`: prints the commands that all nodes receive, one per line. */
import { latin1 } from '../../src/base/bytes.ts';
import { isNoticeLine, monitorJson } from '../../src/wire/resp/monitor-line.ts';
import type { Reply } from '../../src/wire/resp/reply-reader.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { errorOfReply } from '../redis/error-reply.ts';
import { followSubscription } from '../redis/subscription.ts';
import { DONE, type ExitCode, type Session } from '../session.ts';
import { UsageError } from '../usage-error.ts';

/** @param limit exits after this many commands. */
export async function monitor(session: Session, limit = Number.POSITIVE_INFINITY): Promise<ExitCode> {
  const { output, settings } = session;
  if (settings.csv)
    throw new UsageError('--output csv cannot be used with monitor', { advice: 'use --json' });
  let shown = 0;
  const show = async (reply: Reply): Promise<void> => {
    // A node escapes all other bytes, but the terminal must not depend on that.
    const line = 'bytes' in reply ? latin1(reply.bytes).replace(/[^ -~]/g, '?') : '';
    if (line !== 'OK') {
      if (!isNoticeLine(line)) shown++;
      await (settings.json ? writeJson(output, monitorJson(line) ?? { line }) : writeLine(output, line));
    } else if (output.isTerminal && !settings.json)
      output.note(output.errorColour.dim('(waiting for commands; Ctrl-C stops)'));
  };
  const refusal = await followSubscription(session, ['MONITOR'], {
    resp3: false,
    show,
    isDone: () => shown >= limit,
  });
  if (refusal?.type === 'error') throw errorOfReply(refusal.bytes);
  return DONE;
}
