/** `kvcli du [PREFIX]`: shows keys and bytes by prefix, and optionally how they grow. */
import { toBytes } from '../../src/base/bytes.ts';
import { formatDuration } from '../../src/base/duration.ts';
import {
  areDelimiters,
  DELIMITERS_ALLOWED,
  SPACE_ROWS_MAX,
  type SpaceReport,
  type SpaceRequest,
  type SpaceUsage,
} from '../../src/wire/requests/space.ts';
import { writeJson } from '../output/output.ts';
import { renderSpace } from '../output/space-view.ts';
import { styleOf } from '../output/table.ts';
import { writeWarning } from '../output/warning.ts';
import { DONE, type ExitCode, FAILED, pause, readOptions, type Session } from '../session.ts';
import { decodeArgument } from '../text/byte-encoding.ts';
import { type GrowthReport, withGrowth } from '../text/space-text.ts';
import { UsageError } from '../usage-error.ts';
import { queryFirstHost } from './nodes.ts';

export interface DuOptions {
  readonly delimiter: string;
  readonly limit: number;
  readonly growthMs: number | undefined;
}

/** Exits 2 if the report lacks some keys. */
export async function du(
  session: Session,
  prefix: string | undefined,
  options: DuOptions,
): Promise<ExitCode> {
  const { output, settings, clock, db } = session;
  const { limit, growthMs } = options;
  const delimiters = toBytes(options.delimiter);
  if (!areDelimiters(delimiters)) throw new UsageError(`--delimiter must be ${DELIMITERS_ALLOWED}`);
  const request = { db, delimiters, limit, prefix: decodeArgument(prefix ?? '', settings.keys, 'prefix') };
  const showsGrowth = growthMs !== undefined;
  const report = await (showsGrowth ? measureGrowth(session, request, growthMs) : measure(session, request));
  if (settings.json) await writeJson(output, report);
  else {
    await output.write(
      renderSpace(report, {
        ...styleOf(output),
        encoding: settings.keys,
        nowMs: clock.wallMs(),
        growthMs,
      }),
    );
    for (const warning of report.warnings) writeWarning(session, warning);
  }
  return report.missingSlots === 0 ? DONE : FAILED;
}

function measure(session: Session, request: SpaceRequest): Promise<SpaceReport> {
  const options = readOptions(session.settings, session.signal);
  return queryFirstHost(session, (client, host) => client.space(host, request, options));
}

/** Compares as many prefixes as possible, because the one that grows may still be small. */
async function measureGrowth(
  session: Session,
  request: SpaceRequest & { limit: number },
  waitMs: number,
): Promise<GrowthReport> {
  const { output, clock, signal } = session;
  const widest = { ...request, limit: SPACE_ROWS_MAX };
  const before = await measure(session, widest);
  if (output.isErrorTerminal) output.note(`Measuring again in ${formatDuration(waitMs)}.`);
  await pause(clock, waitMs, signal);
  const report = withGrowth(await measure(session, widest), before);
  const prefixes = report.prefixes.toSorted((a, b) => (b.growth?.bytes ?? 0) - (a.growth?.bytes ?? 0));
  return { ...report, prefixes, rest: prefixes.splice(request.limit).reduce(addUsage, report.rest) };
}

function addUsage(a: SpaceUsage, b: SpaceUsage): SpaceUsage {
  return {
    keys: a.keys + b.keys,
    bytes: a.bytes + b.bytes,
    keysWithoutTtl: a.keysWithoutTtl + b.keysWithoutTtl,
    bytesWithoutTtl: a.bytesWithoutTtl + b.bytesWithoutTtl,
    isExact: a.isExact && b.isExact,
    marginBytes: Math.round(Math.hypot(a.marginBytes, b.marginBytes)),
  };
}
