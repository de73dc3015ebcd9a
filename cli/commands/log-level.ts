/** `log-level`: shows or changes the log level of a running node. */

import { readStatus } from '../../src/base/node-status.ts';
import { text } from '../../src/monitoring/status-fields.ts';
import { LOG_LEVELS } from '../../src/ports/log.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { DONE, type ExitCode, FAILED, readOptions, type Session } from '../session.ts';
import { UsageError } from '../usage-error.ts';
import { allMembers, type NamedNode, queryFirstHost, reportFailure } from './nodes.ts';

/** With `all`, applies to every member and exits 2 if one does not respond. */
export async function logLevel(
  session: Session,
  level: string | undefined,
  options: { all: boolean },
): Promise<ExitCode> {
  if (level !== undefined && !LOG_LEVELS.some((known) => known === level))
    throw new UsageError(`invalid log level "${level}": expected one of ${LOG_LEVELS.join(', ')}`);
  if (options.all) return logLevelOfAll(session, level);
  const { output, settings } = session;
  const result = await queryFirstHost(session, async (client, host) => {
    const { name } = readStatus(await client.status(host, readOptions(settings, session.signal)));
    return { node: text(name), level: await client.logLevel(host, requestOptions(session, level)) };
  });
  if (settings.json) await writeJson(output, result);
  else await writeLine(output, `${result.node}  ${result.level}`);
  return DONE;
}

async function logLevelOfAll(session: Session, level: string | undefined): Promise<ExitCode> {
  const nodes = await allMembers(session);
  const printers = await Promise.all(nodes.map((node) => logLevelOfMember(session, node, level)));
  let worst = DONE;
  for (const print of printers) if ((await print()) === FAILED) worst = FAILED;
  return worst;
}

/** Queries one member. Returns a function that prints the result, so that the caller can print in member order. */
async function logLevelOfMember(
  session: Session,
  { name, address }: NamedNode,
  level: string | undefined,
): Promise<() => Promise<ExitCode>> {
  const { output, settings } = session;
  const client = await session.client();
  try {
    const now = await client.logLevel(address, requestOptions(session, level));
    return async () => {
      if (settings.json) await writeJson(output, { node: name, level: now });
      else await writeLine(output, `${name}  ${now}`);
      return DONE;
    };
  } catch (error) {
    return async () => {
      reportFailure(session, { name, address }, error);
      return FAILED;
    };
  }
}

function requestOptions({ settings, signal }: Session, level: string | undefined) {
  return { ...readOptions(settings, signal), ...(level === undefined ? {} : { level }) };
}
