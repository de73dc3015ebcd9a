/** The text form of a version, used for HTTP ETags and for `--if-version` in kvcli. */
import { VERSION_TIME_MAX, type Version } from './version.ts';

const TEXT = /^([\da-z]{1,11})-([\da-f]{1,8})$/;

/** For example, `9xk3l2p0w8-1a2b3c4e`. */
export function versionText({ time, node }: Version): string {
  return `${time.toString(36)}-${node.toString(16)}`;
}

/** The inverse of {@link versionText}. Returns undefined for invalid text. */
export function parseVersionText(text: string): Version | undefined {
  const [, timeText = '', nodeText = ''] = TEXT.exec(text) ?? [];
  const time = Number.parseInt(timeText, 36);
  return time <= VERSION_TIME_MAX ? { time, node: Number.parseInt(nodeText, 16) } : undefined;
}
