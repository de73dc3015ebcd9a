/**
 * An exclusive lock on a file, without a native module. It conflicts with the POSIX locks of other programs, also across
 * containers, and the operating system releases it however the process exits.
 *
 * Node.js has no call for this. macOS and FreeBSD can lock a file while they open it. On Linux, the system's Perl locks an
 * inherited descriptor and exits: an open file description lock belongs to the description, which this process keeps.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { close, constants, open } from 'node:fs';
import { promisify } from 'node:util';
import { throwNamed } from './errno.js';

export interface FileLock {
  close(): Promise<void>;
}

/** `unsupported`: this system or file system cannot lock the file in this way. */
export type LockOutcome = FileLock | 'taken' | 'unsupported';

const FLAGS = constants.O_RDWR | constants.O_CREAT;
const O_EXLOCK = 0x20;
const PERL = '/usr/bin/perl';
const TAKEN_STATUS = 75;
/** F_OFD_SETLK is 37. In its `struct flock`, F_WRLCK is 1, and the zeros select the whole file. EAGAIN is 11 and EACCES 13. */
const LOCK_STDIN = `$lock = pack 's x62', 1; exit 0 if fcntl STDIN, 37, $lock; exit($! == 11 || $! == 13 ? ${TAKEN_STATUS} : 1)`;

/** Creates the file if it is missing. Does not wait for another holder. */
export async function lockFile(path: string): Promise<LockOutcome> {
  if (process.platform === 'linux') return lockThroughPerl(path);
  return process.platform === 'darwin' || process.platform === 'freebsd' ? lockAtOpen(path) : 'unsupported';
}

async function lockThroughPerl(path: string): Promise<LockOutcome> {
  const fd = await promisify(open)(path, FLAGS, 0o600).catch(throwNamed);
  const status = await runPerl(fd).catch(() => undefined);
  if (status === 0) return heldBy(fd);
  await heldBy(fd).close();
  return status === TAKEN_STATUS ? 'taken' : 'unsupported';
}

async function runPerl(fd: number): Promise<unknown> {
  // Without the environment, whose variables could make Perl load other code.
  const [status] = await once(
    spawn(PERL, ['-e', LOCK_STDIN], { stdio: [fd, 'ignore', 'ignore'], env: {} }),
    'exit',
  );
  return status;
}

async function lockAtOpen(path: string): Promise<LockOutcome> {
  try {
    return heldBy(await promisify(open)(path, FLAGS | O_EXLOCK | constants.O_NONBLOCK, 0o600));
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EAGAIN' ? 'taken' : 'unsupported';
  }
}

function heldBy(fd: number): FileLock {
  return { close: () => promisify(close)(fd).catch(throwNamed) };
}
