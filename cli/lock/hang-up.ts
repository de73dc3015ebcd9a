/** Lets kvcli outlive its terminal. */
import { closeSync } from 'node:fs';
import { isatty } from 'node:tty';

/** Lasts until kvcli exits. `nohup` cannot do this, because Node.js resets ignored signals when it starts. */
export function ignoreHangUps(): void {
  process.on('SIGHUP', () => {});
}

/** At exit, Node.js restores the settings of each open terminal, and aborts if it has been hung up. */
export function closeLostTerminalsAtExit(): void {
  const terminals = [0, 1, 2].filter((fd) => isatty(fd));
  process.on('exit', () => {
    for (const fd of terminals) if (!isatty(fd)) closeSync(fd);
  });
}
