/** Translates disk errors into a cause and a next step for the operator. */
import { messageOf } from '../../base/errors.ts';

const CORRUPT =
  'the file system is corrupt: check the system log, and repair it with fsck or start the node with an empty directory and --join';
const DENIED =
  'permission denied: the user that runs this process must own the directory and all its files; if another user, such as root, has run a node there, correct that with chown -R';

const ADVICE: Readonly<Record<string, string>> = {
  ENOSPC: 'the disk is full: free some space on it',
  EDQUOT: 'the disk quota is exceeded: raise it, or free some space',
  EACCES: DENIED,
  EPERM: DENIED,
  EROFS: 'the file system is read-only, possibly after a disk error: check the system log and remount it',
  EIO: 'the disk is failing: check the system log, replace the disk, and start the node with an empty directory and --join',
  EUCLEAN: CORRUPT,
  EBADMSG: CORRUPT,
  EMFILE: 'this process has too many open files: raise the limit (ulimit -n)',
  ENFILE: 'the system has too many open files: raise the limit (fs.file-max)',
  ENOENT: 'a file or directory is missing: remount the disk, or restore the directory',
  ENOTDIR: 'a component of the path is not a directory: choose another path',
};

/** The advice, followed by the original error message. */
export function diskMessage(error: unknown): string {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  const advice = ADVICE[code];
  return advice === undefined ? messageOf(error) : `${advice} (${messageOf(error)})`;
}
