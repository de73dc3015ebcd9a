/** The route lists in the docs match the route table. To update a page, copy a list from the failure output. */
import t from 'tap';
import { ROUTES } from '../../../src/gateway/http/routes/all.ts';
import { COMPATIBILITY_ROUTES } from '../../../src/gateway/http/routes/compatibility.ts';
import { SHORT_ROUTES } from '../../../src/gateway/http/routes/short.ts';
import { readPage } from '../../docs/pages.ts';

const SHORT = [...SHORT_ROUTES, ...COMPATIBILITY_ROUTES];
const LISTS = [
  { name: 'routes', page: 'cli/docs/http.md', routes: ROUTES.filter((route) => !SHORT.includes(route)) },
  { name: 'short routes', page: 'src/docs/gateways.md', routes: SHORT },
];

/** An alias shares the row of the route before it. */
function tableOf(routes: typeof ROUTES): string {
  const rows: { lines: string[]; query: string; summary: string }[] = [];
  for (const { method, path, parameters, summary } of routes) {
    const names = parameters.filter((each) => each.in === 'query').map(({ name }) => `\`${name}\``);
    const [line, query, last] = [`\`${method} ${path}\``, names.join(' '), rows.at(-1)];
    if (last?.query === query && [last.summary, 'Same as `POST`.'].includes(summary)) last.lines.push(line);
    else rows.push({ lines: [line], query, summary });
  }
  const body = rows.map(({ lines, query, summary }) => `| ${lines.join(', ')} | ${query} | ${summary} |`);
  return ['| Route | Parameters | Description |', '|---|---|---|', ...body].join('\n');
}

for (const { name, page, routes } of LISTS) {
  t.test(`the page lists exactly the ${name} in the route table`, async (t) => {
    const list = new RegExp(`<!-- ${name}: [^>]*-->\n(.*?)\n<!-- end of ${name} -->`, 's');
    t.equal(list.exec(readPage(page))?.[1], tableOf(routes));
  });
}
