/** `kvcli deploy`: prints a deployment file, without contacting a node. */
import { writeJson } from '../output/output.ts';
import { DONE, type ExitCode, type Session } from '../session.ts';

/** The command that prints what `render` makes of its options. @param file the name to save it under. */
export function printFile<O>(file: string, render: (options: O) => string) {
  return async ({ output, settings }: Session, _words: string[], options: O): Promise<ExitCode> => {
    const text = render(options);
    await (settings.json ? writeJson(output, { file, text }) : output.write(text));
    return DONE;
  };
}
