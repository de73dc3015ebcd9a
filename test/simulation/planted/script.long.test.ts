/** The planted bugs that scripted interleavings catch. */
import { testPlantedBugs } from './planted-tests.ts';

await testPlantedBugs('script');
