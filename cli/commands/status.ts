/** `status [--all]`: prints the state of a node and of the members that respond. */

import { text } from '../../src/monitoring/status-fields.ts';
import { conditionLines } from '../output/conditions-view.ts';
import { writeJson } from '../output/output.ts';
import { renderStatus, renderStatusTable } from '../output/status-view.ts';
import { styleOf } from '../output/table.ts';
import { DONE, type ExitCode, FAILED, type Session } from '../session.ts';
import { clusterConditions } from './conditions.ts';
import { allMembers, membersOf, reportsOf, statusOfFirstHost } from './nodes.ts';

/** With `all`, prints one line per member and exits 2 if one does not respond. */
export async function status(
  session: Session,
  options: { all: boolean; verbose: boolean },
): Promise<ExitCode> {
  if (options.all) return statusOfAll(session, options);
  const { output, settings, clock } = session;
  const map = await statusOfFirstHost(session);
  const others = await reportsOf(
    session,
    membersOf(map).filter(({ name }) => name !== text(map.name)),
  );
  const queried = { name: text(map.name), address: text(map.address), status: map };
  const conditions = await clusterConditions(session, [queried, ...others], queried);
  if (settings.json) {
    await writeJson(output, { ...map, others, conditions });
    return DONE;
  }
  const view = { status: map, others, conditions, nowMs: clock.wallMs(), verbose: options.verbose };
  await output.write(renderStatus(view, styleOf(output)));
  return DONE;
}

async function statusOfAll(session: Session, { verbose }: { verbose: boolean }): Promise<ExitCode> {
  const { output, settings } = session;
  const reports = await reportsOf(session, await allMembers(session));
  if (settings.json) {
    for (const report of reports) await writeJson(output, report.status ?? { ...report, state: 'no answer' });
  } else {
    await output.write(renderStatusTable(reports, verbose ? { colour: output.colour } : styleOf(output)));
    for (const line of conditionLines(await clusterConditions(session, reports, null), output.colour))
      output.note(line);
  }
  return reports.some((report) => report.status === undefined) ? FAILED : DONE;
}
