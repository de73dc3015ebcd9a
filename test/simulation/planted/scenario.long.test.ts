/** The planted bugs that scenarios catch. */
import { testPlantedBugs } from './planted-tests.ts';

await testPlantedBugs('scenario');
