/** The planted bugs that explorations catch. */
import { testPlantedBugs } from './planted-tests.js';

await testPlantedBugs('explorer', 32);
