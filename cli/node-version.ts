/** Checks that Node.js is recent enough. Has no imports, so that it loads on older versions. */

const MAJOR_MIN = 26;

/** @param version for example `26.2.0`. */
export function isSupported(version: string): boolean {
  return Number.parseInt(version, 10) >= MAJOR_MIN;
}

/** Exits with a one-line message, instead of a stack trace, on an unsupported version. */
export function requireNode(program: string, exitCode: number): void {
  const { node } = process.versions;
  if (isSupported(node)) return;
  process.stderr.write(`${program}: Node.js ${node} is not supported: use ${MAJOR_MIN} or later\n`);
  process.exit(exitCode);
}
