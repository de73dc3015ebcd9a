/** Preloaded into a node. SIGUSR2 turns a slow disk on and off: each write to a file takes 200 ms longer, and each fdatasync 2 s. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const WRITE_MS = 200;
const SYNC_MS = 2000;

let isSlow = false;
process.on('SIGUSR2', () => {
  isSlow = !isSlow;
});

const sleeper = new Int32Array(new SharedArrayBuffer(4));
const isSlowFile = (fd: number): boolean => isSlow && fs.fstatSync(fd).isFile();
type FileCall = (fd: number, ...rest: never[]) => unknown;

function blocking(call: FileCall, ms: number): FileCall {
  return (fd, ...rest) => {
    if (isSlowFile(fd)) Atomics.wait(sleeper, 0, 0, ms);
    return call(fd, ...rest);
  };
}

function delayed(call: FileCall, ms: number): FileCall {
  return (fd, ...rest) => (isSlowFile(fd) ? void setTimeout(() => call(fd, ...rest), ms) : call(fd, ...rest));
}

Object.assign(fs, {
  writeSync: blocking(fs.writeSync, WRITE_MS),
  write: delayed(fs.write, WRITE_MS),
  fdatasync: delayed(fs.fdatasync, SYNC_MS),
});
syncBuiltinESMExports();
