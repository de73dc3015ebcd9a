/** The planted bugs that scripted interleavings catch. */
import { testPlantedBugs } from './planted-tests.js';

await testPlantedBugs('script');
