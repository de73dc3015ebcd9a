/** Every cell of the aimed faults at a resync. */
import { testEveryCell } from './every-cell.ts';

testEveryCell('resync');
