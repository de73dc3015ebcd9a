/** A member of a larger cluster has more to do, but no more than there are more members; `npm run sim -- --sizes` compares larger ones. */
import t from 'tap';
import { inLong } from '../support/long.ts';
import { measureSize } from './sizes.ts';

const [FEW, MANY] = [5, inLong(15, 10)];
/** Single frames more or less. */
const TOLERANCE = 1.1;

t.test(
  'the cost per member grows at most linearly, and the cluster handles a join and a failure',
  async (t) => {
    const few = await measureSize(FEW, 1);
    const many = await measureSize(MANY, 1);
    const most = (MANY / FEW) * TOLERANCE;
    for (const cost of ['configurationBytes', 'idleBytesPerSecond'] as const)
      t.ok(many[cost] / few[cost] <= most, `${cost}: ${few[cost]} with ${FEW}, ${many[cost]} with ${MANY}`);
    for (const took of ['joinMs', 'deathMs', 'removalMs'] as const)
      t.ok(many[took] < 10_000, `${took}: ${many[took]}`);
  },
);
