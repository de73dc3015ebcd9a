/** `kvcli scan [PREFIX]`: streams the keys that start with the prefix, in any order. */

import { type ExitCode, readOptions, type Session } from '../session.ts';
import { decodeArgument } from '../text/byte-encoding.ts';
import { PAGE_SIZE_MAX, printKeys } from './print-keys.ts';

export interface ScanCommandOptions {
  readonly values: boolean;
  /** The maximum number of keys to print. Undefined prints all. */
  readonly limit: number | undefined;
}

export async function scan(
  session: Session,
  prefix: string | undefined,
  options: ScanCommandOptions,
): Promise<ExitCode> {
  const { settings } = session;
  const limit = options.limit ?? Number.POSITIVE_INFINITY;
  const client = await session.client();
  const entries = client.scan({
    ...readOptions(settings),
    ...(prefix === undefined ? {} : { prefix: decodeArgument(prefix, settings.keys, 'prefix') }),
    values: options.values,
    anyType: true,
    pageSize: Math.min(limit, PAGE_SIZE_MAX),
  });
  return printKeys(session, entries, { command: 'scan', prefix, limit });
}
