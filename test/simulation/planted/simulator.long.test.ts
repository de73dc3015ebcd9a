/** The planted bugs that full runs of the simulator catch. */
import { testPlantedBugs } from './planted-tests.js';

await testPlantedBugs('simulator');
