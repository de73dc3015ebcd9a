/** Runs tests of compatibility with earlier releases. */
import type { Test } from 'tap';
import { RELEASES, releasedBuild } from '../../bench/servers/releases.ts';

/**
 * Runs a test with the root of the built release. If the commit is unavailable, as in a tarball, the test is skipped with that
 * reason, or fails under `QUORAL_CLIENT_TOOLS=required`.
 */
export async function testWithRelease(
  t: Test,
  version: keyof typeof RELEASES,
  name: string,
  body: (t: Test, release: string) => Promise<void>,
): Promise<void> {
  const commit = RELEASES[version];
  const release = await releasedBuild(commit);
  const reason = `commit ${commit} is not in the git history and cannot be fetched`;
  if (release !== undefined) await t.test(name, (t) => body(t, release));
  else if (process.env.QUORAL_CLIENT_TOOLS === 'required') t.fail(`${name}: ${reason}`);
  else await t.test(name, { skip: reason }, async () => {});
}
