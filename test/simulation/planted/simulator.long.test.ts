/** The planted bugs that full runs of the simulator catch. */
import { testPlantedBugs } from './planted-tests.ts';

await testPlantedBugs('simulator');
