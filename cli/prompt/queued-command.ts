/** Inside MULTI, kvcli's own commands never run. Each is queued as the Redis command with the same effect, or refused. */
import { needsOwnConnection, redis } from '../commands/redis.ts';
import type { Chosen } from '../program/action.ts';
import { VERBATIM_COMMAND } from '../program/normalize-args.ts';
import type { ExitCode, Session } from '../session.ts';
import { parseDurationMs } from '../text/duration.ts';
import { UsageError } from '../usage-error.ts';

const SAME_IN_REDIS = new Set(
  'get set del exists mget mset type ttl incr decr append setnx persist getdel'.split(' '),
);
/** For these, a value of `-` means standard input. */
const READS_INPUT = new Set(['set', 'append', 'setnx']);

/** @throws UsageError if the command cannot be queued. */
export function queueCommand(session: Session, chosen: Chosen): Promise<ExitCode> {
  const { name, words, options } = chosen;
  if (name === VERBATIM_COMMAND) {
    if (needsOwnConnection(words) && !options.help) throw refusal(words[0]!);
    return chosen.command(session);
  }
  return redis(session, redisForm(chosen), { resp3: false });
}

function redisForm({ name, words, options }: Chosen): readonly string[] {
  if (!SAME_IN_REDIS.has(name) && name !== 'expire') throw refusal(name);
  if (READS_INPUT.has(name) && words[1] === '-') throw refusal(`${name} from standard input`);
  const given = Object.keys(options).join();
  if (name === 'set' && given === 'ttl') return [name, ...words, 'px', String(options.ttl)];
  if (given !== '') throw refusal(`${name} with these options`);
  if (name === 'expire') return ['pexpire', words[0]!, String(parseDurationMs(words[1]!, 's', 'the TTL'))];
  if ((name === 'incr' || name === 'decr') && words.length === 2) return [`${name}by`, ...words];
  return [name, ...words];
}

function refusal(command: string): UsageError {
  return new UsageError(`${command} cannot be queued inside MULTI, so EXEC will fail`, {
    advice: 'run it outside the transaction, or queue a Redis command with "redis COMMAND"',
  });
}
