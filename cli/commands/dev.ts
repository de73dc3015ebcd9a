/** `dev add` and `dev remove`: grow or shrink a `kvd dev` cluster by one node. */

import { byName } from '../../src/monitoring/status-fields.ts';
import { requestAdd } from '../dev/control.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { DONE, type ExitCode, type Session } from '../session.ts';
import { UsageError } from '../usage-error.ts';
import { changeCluster, type WaitFlags, waitForRebalance } from './change-cluster.ts';

export async function addDevNode(session: Session, { wait }: WaitFlags): Promise<ExitCode> {
  const { output, settings, hosts, signal } = session;
  const port = Number(hosts[0]!.replace(/^.*:/, ''));
  const added = await requestAdd(port, { signal });
  if (added === undefined) {
    const advice = 'start one with "npm start", or pass the address of its first node with -h';
    throw new UsageError(`no "kvd dev" cluster with base port ${port} is running on this machine`, {
      advice,
    });
  }
  if ('problem' in added) throw new UsageError(added.problem);
  if (settings.json) await writeJson(output, added);
  else
    await writeLine(
      output,
      `${added.name} joined at ${added.address} and will receive its share of the data`,
    );
  return (wait ?? output.isTerminal) ? waitForRebalance(session, 0) : DONE;
}

/** Removes the named node, by default the last one. Its process exits once it has left. */
export async function removeDevNode(
  session: Session,
  name: string | undefined,
  { wait, force }: WaitFlags & { readonly force?: true },
): Promise<ExitCode> {
  const client = await session.client();
  const { members } = await client.ring();
  const last = byName(members.filter(({ leaving }) => leaving === undefined)).at(-1)?.name;
  const change = { change: 'leave', name: name ?? last ?? '', ...(force && { force }) } as const;
  return changeCluster(session, change, { wait });
}
