/** Every cell of the aimed faults at a reboot. */
import { testEveryCell } from './every-cell.ts';

testEveryCell('reboot');
