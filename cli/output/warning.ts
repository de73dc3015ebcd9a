/** Writes kvcli's warnings to standard error, as text or JSON. */
import type { Output } from './output.ts';

export function writeWarning(
  { output, settings }: { readonly output: Output; readonly settings: { readonly json: boolean } },
  warning: string,
): void {
  output.note(settings.json ? JSON.stringify({ warning }) : `kvcli: warning: ${warning}`);
}
