/** The planted bugs that explorations catch. */
import { testPlantedBugs } from './planted-tests.ts';

await testPlantedBugs('explorer', 32);
