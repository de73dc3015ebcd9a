/** The OpenAPI document: every route is in it, and what it refers to is there. `rig.ts` compares each answer with it. */
import t from 'tap';
import { KEY_BASE64 } from '../../../src/gateway/http/parameter.ts';
import { ROUTES } from '../../../src/gateway/http/routes/all.ts';
import { type Document, operationsOf } from './documented.ts';
import { HttpRig } from './rig.ts';

t.test('it has every route, with all its parameters and answers', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a'] });
  const text = (await rig.ask('GET /v1/openapi.json')).text;
  const document = JSON.parse(text);
  t.matchStrict(document, { openapi: '3.1.0', info: { title: 'Quoral', version: 'test' } });
  const ids: string[] = [];
  for (const route of ROUTES) {
    const { method, path, parameters, responses: answers } = route;
    const operations = operationsOf(document as Document, route);
    ids.push(...operations.map(({ operationId }) => operationId));
    const inPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => name);
    const others = parameters.filter((each) => each !== KEY_BASE64).map(({ name }) => name);
    t.strictSame(
      operations.map((operation) => operation.parameters.map(({ name }) => name)),
      [
        [...inPath, ...others],
        ['keyBase64', ...others],
      ].slice(0, operations.length),
      `${method} ${path}`,
    );
    const missing = Object.keys(answers).filter((status) => !(status in operations[0]!.responses));
    t.strictSame(missing, []);
  }
  t.equal(new Set(ids).size, ids.length, 'every operation has a name of its own');
  const references = [...text.matchAll(/"\$ref":"#\/components\/(\w+)\/(\w+)"/g)];
  t.ok(references.length > 0);
  t.strictSame(
    references.filter(([, kind, name]) => !(name! in document.components[kind!])),
    [],
  );
});

t.test('a number that it rules out is refused, however it is written', async (t) => {
  const [parameters, accepted] = [new Set(ROUTES.flatMap((route) => route.parameters)), [] as string[]];
  for (const { name, schema = {}, parse } of parameters) {
    const { minimum, maximum } = schema as { minimum?: number; maximum?: number };
    const [below, above] = [(minimum ?? Number.NaN) - 1, (maximum ?? Number.NaN) + 1];
    for (const beyond of [below, above, below * 1e20, above * 1e20].filter(Number.isFinite))
      for (const text of [String(beyond), beyond.toExponential()])
        if (parse(Buffer.from(text)) !== undefined) accepted.push(`${name}=${text}`);
  }
  t.strictSame(accepted, []);
});
