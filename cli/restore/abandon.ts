/** Ends an unfinished restore without its backup. The keys that it has written stay. */
import { NO_BACKUP } from '../../src/wire/requests/backup.ts';
import type { StepSender } from './step-sender.ts';

/**
 * Takes the marker over, which stops the restore if it is still running, and then finishes as any run does.
 * @returns false if there is no restore to end. @throws KvError
 */
export async function abandonRestore(sender: StepSender, run: string): Promise<boolean> {
  const own = { backup: NO_BACKUP, takenAtMs: 0, prefix: new Uint8Array(0), run, blocks: 0 };
  for (let isTaken = false; !isTaken;) {
    const { marker, version, isLoading } = await sender.send({ step: 'inspect' });
    if (marker === undefined && isLoading !== true) return false;
    isTaken = (await sender.send({ step: 'begin', ...own, version })).begun === true;
  }
  await sender.pass(await sender.newFence());
  await sender.send({ step: 'finish', run });
  return true;
}
