/**
 * Reads what an application prints: `pass<TAB>name` or `fail<TAB>name<TAB>reason` for each check, and `done` after the last one.
 * Other lines are its libraries' logs.
 */

export interface Check {
  readonly name: string;
  readonly failure?: string;
}

/** Adds a failed check if the program ended early, because its remaining checks would otherwise go unnoticed. */
export function readChecks(output: string, exitCode: number | null): Check[] {
  const lines = output.split(/\r?\n/);
  const checks = lines.flatMap((line): Check[] => {
    const [verdict, name = '', ...reason] = line.split('\t');
    if (verdict === 'pass') return [{ name }];
    return verdict === 'fail' ? [{ name, failure: reason.join(' ') }] : [];
  });
  if (exitCode !== 0 || !lines.includes('done'))
    checks.push({ name: 'runs to its end', failure: exitCode === null ? 'killed' : `exit code ${exitCode}` });
  return checks;
}
