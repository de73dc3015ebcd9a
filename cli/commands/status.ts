/** `status [--all]`: prints the state of a node and of the members that respond. */

import { brokenLinkLines, brokenLinks } from '../../src/monitoring/broken-links.js';
import { text } from '../../src/monitoring/status-fields.js';
import { isAboutOneOf, warningsOf } from '../../src/monitoring/status-warnings.js';
import { writeJson } from '../output/output.js';
import { renderStatus, renderStatusTable } from '../output/status-view.js';
import { styleOf } from '../output/table.js';
import { DONE, type ExitCode, FAILED, type Session } from '../session.js';
import { allMembers, membersOf, reportsOf, statusOfFirstHost } from './nodes.js';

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
  if (settings.json) {
    await writeJson(output, { ...map, others });
    return DONE;
  }
  const view = { status: map, others, nowMs: clock.wallMs(), verbose: options.verbose };
  await output.write(renderStatus(view, styleOf(output)));
  return DONE;
}

async function statusOfAll(session: Session, { verbose }: { verbose: boolean }): Promise<ExitCode> {
  const { output, settings } = session;
  const reports = await reportsOf(session, await allMembers(session));
  if (settings.json) {
    for (const report of reports) await writeJson(output, report.status ?? { ...report, state: 'no answer' });
  } else {
    // A pipe has no right edge, so the version displaces no column there that a script may read.
    const width = output.columns + (output.isTerminal ? 0 : '  VERSION'.length);
    const { colour } = output;
    await output.write(renderStatusTable(reports, verbose ? { colour } : { colour, width }));
    for (const { name, problem } of reports) if (problem !== undefined) output.note(`${name}: ${problem}`);
    for (const line of brokenLinkLines(brokenLinks(reports))) output.note(line);
    // Group identical warnings, so that a cluster-wide problem is not printed once per node.
    const silent = reports.filter((report) => report.status === undefined).map(({ name }) => name);
    const nodesOf = new Map<string, { text: string; names: string[] }>();
    for (const { name, status: map } of reports) {
      for (const warning of warningsOf(map ?? {})) {
        // Unresponsive members were already reported above.
        if (isAboutOneOf(warning, silent)) continue;
        const key = warning.subject ?? warning.text;
        const line = nodesOf.get(key) ?? { text: warning.text, names: [] };
        nodesOf.set(key, { ...line, names: [...line.names, name] });
      }
    }
    for (const line of nodesOf.values()) output.note(`${line.names.join(', ')}: ${line.text}`);
  }
  return reports.some((report) => report.status === undefined) ? FAILED : DONE;
}
