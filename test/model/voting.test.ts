/** The voting rules of `src/docs/repair.md` are sufficient in their model, and each one is necessary. */
import t from 'tap';
import { checkRules } from './check-rules.ts';
import { search } from './search.ts';
import { VOTING_RULES, votingModel } from './voting.ts';
import { GATE_RULES, gateModel } from './voting-gate.ts';
import { SOURCE_RULES, sourceModel } from './voting-source.ts';

for (const isThirdWitness of [true, false]) {
  const { states, violation, trace } = search(votingModel(isThirdWitness));
  t.equal(
    violation,
    undefined,
    `the third replica is ${isThirdWitness ? 'a' : 'no'} witness (${states} states)`,
    { trace },
  );
}

for (const rule of Object.keys(VOTING_RULES) as (keyof typeof VOTING_RULES)[]) {
  const { violation, trace } = search(votingModel(true, rule));
  t.equal(violation, VOTING_RULES[rule], `without "${rule}": ${trace}`);
}

checkRules(t, 'a majority recovers beside an outstanding promise', GATE_RULES, gateModel);
checkRules(t, 'a source loses the slot after its report', SOURCE_RULES, sourceModel);
