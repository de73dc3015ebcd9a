/** Converts a command's syntax, such as `key [NX|XX] score member [score member ...]`, to the arguments of COMMAND DOCS. */
import { type ArgumentDoc, tokenDoc } from './catalog/command.js';

const KEYS = new Set(['key', 'source', 'destination', 'src', 'dst']);
const INTEGERS = new Set([
  'count',
  'cursor',
  'index',
  'len',
  'limit',
  'num-matches',
  'numkeys',
  'offset',
  'rank',
]);
/** `x y [x y ...]` */
const REPEATED = /(?<![\w-])([a-z ]+) \[\1 \.\.\.\]/g;

/** @param hasOwnFirstKey the first key has a key specification of its own. */
export function argumentDocs(syntax: string, hasOwnFirstKey: boolean): ArgumentDoc[] {
  const words = syntax.replace(REPEATED, '{$1}').match(/[[\]{}]|[^[\]{} ]+/g) ?? [];
  const docs = parseSequence(words);
  return docs.map((doc, i) => (hasOwnFirstKey && i > 0 && doc.type === 'key' ? { ...doc, keySpec: 1 } : doc));
}

/** Consumes words up to the end of the enclosing group. */
function parseSequence(words: string[]): ArgumentDoc[] {
  const docs: ArgumentDoc[] = [];
  for (let word = words.shift(); word !== undefined && word !== ']' && word !== '}'; word = words.shift()) {
    if (word === '[') docs.push({ ...groupOf(parseSequence(words)), optional: true });
    else if (word === '{') docs.push({ ...groupOf(parseSequence(words)), multiple: true });
    else docs.push(wordDoc(word));
  }
  return docs;
}

function groupOf(docs: readonly ArgumentDoc[]): ArgumentDoc {
  const [first, ...rest] = docs as [ArgumentDoc, ...ArgumentDoc[]];
  if (rest.length === 0) return first;
  if (first.type === 'pure-token') return { ...groupOf(rest), token: first.token! };
  return { name: docs.map(({ name }) => name).join('_'), type: 'block', arguments: docs };
}

function wordDoc(word: string): ArgumentDoc {
  const name = word.toLowerCase();
  if (word.includes('|'))
    return { name: name.replaceAll('|', '_'), type: 'oneof', arguments: name.split('|').map(tokenDoc) };
  if (word !== name) return tokenDoc(name);
  return {
    name,
    type: KEYS.has(name) ? 'key' : INTEGERS.has(name) ? 'integer' : name === 'pattern' ? 'pattern' : 'string',
  };
}
