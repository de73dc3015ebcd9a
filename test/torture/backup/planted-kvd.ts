/** kvd with a planted bug: the end of an increment also clears the notes from after its cut. It loads modules, not the bundle. */
import { runKvd } from '../../../cli/kvd-main.ts';
import { StreamOutput } from '../../../cli/output/output.ts';
import { ChangeNotes } from '../../../src/features/backup/notes/change-notes.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import { serve } from '../../../src/server/index.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';

const { onSaved } = ChangeNotes.prototype;
patch(ChangeNotes.prototype, {
  onSaved(...args) {
    this.onAbandoned();
    this.beginCut(0);
    onSaved.apply(this, args);
  },
});

function onlyForDev(): never {
  throw new Error('this program runs only a single node');
}

const exitCode = await runKvd(process.argv.slice(2), {
  serve,
  output: new StreamOutput(process.stdout, process.stderr, process.env),
  clock: new SystemClock(),
  env: process.env,
  process: {
    on: (signal, listener) => process.on(signal, listener),
    removeListener: (signal, listener) => process.removeListener(signal, listener),
    exit: (code) => process.exit(code),
    onParentGone: (listener) => process.once('disconnect', listener),
  },
  spawn: onlyForDev,
  isPortFree: onlyForDev,
  listenForAdd: onlyForDev,
  queries: onlyForDev,
  list: onlyForDev,
  programs: onlyForDev,
});
process.exit(exitCode);
