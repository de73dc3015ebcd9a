/** `kvcli monitor`: prints the commands that all nodes receive, one per line. */
import { latin1 } from '../../src/base/bytes.js';
import { isNoticeLine, monitorJson } from '../../src/wire/resp/monitor-line.js';
import type { Reply } from '../../src/wire/resp/reply-reader.js';
import { writeJson, writeLine } from '../output/output.js';
import { errorOfReply } from '../redis/error-reply.js';
import { followSubscription } from '../redis/subscription.js';
import { DONE, type ExitCode, type Session } from '../session.js';
import { UsageError } from '../usage-error.js';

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
