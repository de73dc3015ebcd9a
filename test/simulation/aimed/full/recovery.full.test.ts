/** Every cell of the aimed faults at a recovery. */
import { testEveryCell } from './every-cell.ts';

testEveryCell('recovery');
