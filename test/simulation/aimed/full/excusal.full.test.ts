/** Every cell of the aimed faults at an excusal. */
import { testEveryCell } from './every-cell.ts';

testEveryCell('excusal');
