/** All planted bugs: the arrays that the files `…-bugs.ts` export. */
import { readdirSync } from 'node:fs';
import type { PlantedBug } from './planted-bug.ts';

const FILE = /-bugs\.[jt]s$/;

export async function allPlantedBugs(): Promise<readonly PlantedBug[]> {
  const bugs: PlantedBug[] = [];
  for (const file of readdirSync(import.meta.dirname).sort()) {
    if (!FILE.test(file)) continue;
    const exported: Record<string, unknown> = await import(`./${file}`);
    for (const value of Object.values(exported)) if (Array.isArray(value)) bugs.push(...value);
  }
  return bugs;
}
