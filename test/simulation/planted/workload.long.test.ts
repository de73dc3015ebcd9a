/** The planted bugs that the small workload catches. */
import { testPlantedBugs } from './planted-tests.ts';

await testPlantedBugs('workload');
