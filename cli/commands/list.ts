/** `kvcli list [PREFIX]`: streams or counts the keys of a range, in key order. */
import { writeJson, writeLine } from '../output/output.ts';
import { DONE, type ExitCode, readOptions, type Session } from '../session.ts';
import { decodeArgument } from '../text/byte-encoding.ts';
import { PAGE_SIZE_MAX, printKeys } from './print-keys.ts';

export interface ListCommandOptions {
  readonly from?: string;
  readonly to?: string;
  readonly after?: string;
  readonly reverse?: true;
  readonly values?: true;
  readonly limit?: number;
  readonly count?: true;
}

export async function list(
  session: Session,
  prefix: string | undefined,
  options: ListCommandOptions,
): Promise<ExitCode> {
  const { output, settings, signal } = session;
  const bound = (text: string | undefined, name: string) =>
    text === undefined ? undefined : decodeArgument(text, settings.keys, name);
  const range = {
    ...readOptions(settings, signal),
    prefix: bound(prefix, 'prefix'),
    from: bound(options.from, 'key of --from'),
    to: bound(options.to, 'key of --to'),
  };
  const after = bound(options.after, 'key of --after');
  const client = await session.client();
  if (options.count) {
    const count = await client.count(range);
    await (settings.json ? writeJson(output, { count }) : writeLine(output, String(count)));
    return DONE;
  }
  const { reverse, values, limit } = options;
  const entries = client.list({
    ...range,
    after,
    reverse,
    values,
    limit,
    anyType: true,
    pageSize: PAGE_SIZE_MAX,
  });
  return printKeys(session, entries, { command: 'list', prefix });
}
