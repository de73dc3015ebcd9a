/** Compares the source's users with the cluster's. Passwords and their hashes are dropped as soon as a line is parsed. */
import { latin1Bytes } from '../../../src/base/bytes.ts';
import { plural } from '../../../src/base/quantity.ts';
import { applyRules, NO_ACCESS, type RuleContext, RuleError } from '../../../src/service/access/rules.ts';
import { type User, userNameProblem } from '../../../src/service/access/user.ts';
import type { Cluster } from './cluster.ts';
import { COMMAND_NAMES } from './command-names.ts';
import type { Difference, Finding } from './compatibility.ts';
import { showList, showName } from './names.ts';
import { textsIn } from './replies.ts';
import { Refusal, type Source } from './source.ts';

interface SourceUser {
  readonly name: string;
  readonly rules: readonly string[];
}

const SECURE = 'start the nodes with --cluster-secret-file and --password-file';
const NO_BYTES = new Uint8Array();
const NEW_USER: User = { ...NO_ACCESS, name: '', salt: NO_BYTES, cost: 1 };
/** No rule with a password is applied, so nothing is hashed. */
const CONTEXT: RuleContext = {
  isPermission: (name) => COMMAND_NAMES.has(name),
  sha256: () => NO_BYTES,
  hash: async () => NO_BYTES,
};

export async function checkUsers(source: Source, cluster: Cluster): Promise<Finding[]> {
  const reply = await source.send('ACL', 'LIST');
  const lines = textsIn(reply);
  if (lines === undefined) {
    const { cause } = new Refusal('ACL LIST', reply);
    return [{ topic: 'users', message: `users and passwords, which the import does not copy (${cause})` }];
  }
  const users = lines.map(parseUser).filter(({ rules }) => rules.includes('on'));
  const builtIn = users.find(({ name }) => name === 'default');
  const named = users.filter((user) => user !== builtIn);
  return [...(await checkDefaultUser(builtIn, cluster)), ...(await checkNamedUsers(named, cluster))];
}

/** A selector is one rule, in parentheses. */
function parseUser(line: string): SourceUser {
  const [, name = '', rest = ''] = /^user (\S+) (.*)/s.exec(line) ?? [];
  const rules = rest.match(/\(.*?\)(?= |$)|[^ ]+/gs) ?? [];
  return { name, rules: rules.filter((rule) => !/^[<>#!]/.test(rule)) };
}

/** @param user undefined if it is disabled. */
async function checkDefaultUser(user: SourceUser | undefined, cluster: Cluster): Promise<Difference[]> {
  const differences: Difference[] = [];
  if (!user?.rules.includes('nopass') && !(await cluster.config('requirepass')))
    differences.push({
      topic: 'users',
      subject: 'password',
      message: 'the source requires a login, but a node by default admits anyone, and fails AUTH PASSWORD',
      remedy: SECURE,
    });
  if (user !== undefined && isRestricted(user))
    differences.push({
      topic: 'users',
      subject: 'user default',
      message: 'the source restricts the user default, which may do everything here',
      remedy: 'give its clients a named user, with "kvcli redis ACL SETUSER NAME RULES"',
    });
  return differences;
}

function isRestricted({ rules }: SourceUser): boolean {
  const isFull = rules.includes('~*') && rules.includes('+@all');
  return !isFull || rules.some((rule) => /^(-|db=|resetdbs$|resetchannels$)/.test(rule));
}

async function checkNamedUsers(users: readonly SourceUser[], cluster: Cluster): Promise<Difference[]> {
  if (users.length === 0) return [];
  const present = new Set(textsIn(await cluster.send('ACL', 'USERS')));
  const missing = users.filter(({ name }) => !present.has(name));
  if (missing.length === 0) return [];
  const names = showList(missing.map(({ name }) => showName(name)));
  const differences: Difference[] = [
    {
      topic: 'users',
      subject: 'users',
      message: `the source has ${plural(missing.length, 'user')} that the import does not copy (${names})`,
      remedy: `${SECURE}, and pass each user's name and rules from ACL LIST, hashes included, to "kvcli redis ACL SETUSER"`,
    },
  ];
  for (const user of missing) differences.push(...(await checkUser(user)));
  return differences;
}

/** Applies the node's own checks, so that the two cannot disagree. */
async function checkUser({ name, rules }: SourceUser): Promise<Difference[]> {
  const subject = `user ${showName(name)}`;
  const differences: Difference[] = [];
  const problem = userNameProblem(new TextDecoder().decode(latin1Bytes(name)));
  if (problem !== undefined)
    differences.push({
      topic: 'users',
      subject,
      message: `Quoral refuses the name of ${subject}, because ${problem}`,
      remedy: 'choose another',
    });
  const refused = await refusedRules(rules);
  if (refused.length > 0)
    differences.push({
      topic: 'users',
      subject,
      message: `Quoral refuses rules of ${subject} (${showList([...new Set(refused.map(showRule))])})`,
      remedy: [...new Set(refused.map(remedyOf))].join('; '),
    });
  return differences;
}

async function refusedRules(rules: readonly string[]): Promise<string[]> {
  const refused: string[] = [];
  let user = NEW_USER;
  for (const rule of rules) {
    try {
      user = await applyRules(user, [rule], CONTEXT);
    } catch (error) {
      if (!(error instanceof RuleError)) throw error;
      refused.push(rule);
    }
  }
  return refused;
}

/** A rule of an unknown form could be a secret. */
function showRule(rule: string): string {
  if (rule.startsWith('(')) return 'a selector';
  return /^([-+~%&]|db=|resetdbs$)/.test(rule) ? showName(rule) : 'an unknown rule';
}

function remedyOf(rule: string): string {
  if (rule.startsWith('(')) return 'create a second user for each selector';
  if (/^(db=|resetdbs$|\+select\|)/.test(rule))
    return 'use key patterns instead of databases, or -select to confine the user to database 0';
  if (/^[~%&]/.test(rule)) return 'use fewer or shorter patterns';
  return 'leave out rules for commands that Quoral lacks, and for first arguments';
}
