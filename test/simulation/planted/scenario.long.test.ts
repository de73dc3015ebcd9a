/** The planted bugs that scenarios catch. */
import { testPlantedBugs } from './planted-tests.js';

await testPlantedBugs('scenario');
