import { readText } from './text-file.ts';

/** The limit on open file descriptors, or undefined if it is unknown or unlimited. */
export function openFilesMax(): number | undefined {
  const limits = readText('/proc/self/limits') ?? '';
  const [, soft] = /^Max open files +(\d+)/m.exec(limits) ?? [];
  return soft === undefined ? undefined : Number(soft);
}
