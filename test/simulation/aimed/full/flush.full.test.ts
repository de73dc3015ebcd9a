/** Every cell of the aimed faults at a flush. */
import { testEveryCell } from './every-cell.ts';

testEveryCell('flush');
