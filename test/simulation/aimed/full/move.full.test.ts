/** Every cell of the aimed faults at a move. */
import { testEveryCell } from './every-cell.ts';

testEveryCell('move');
