/** fast-check with a fixed seed. Tests import it from here: on its own it draws a new seed for every run. */
import * as fc from 'fast-check';
import { FUZZ_SEED } from './seeds.ts';

fc.configureGlobal({ seed: FUZZ_SEED });

export { fc };
