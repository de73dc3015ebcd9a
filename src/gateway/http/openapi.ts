/** Generates an OpenAPI 3.1 document from the route table: https://spec.openapis.org/oas/v3.1.0 */
import { EVENTS_TYPE, JSON_TYPE } from './negotiation.ts';
import { KEY_BASE64, type Parameter } from './parameter.ts';
import { PROBLEM_TYPE } from './problem.ts';
import { mayWrite, pathWithoutKey, type Route } from './route.ts';
import { fields, KEY, OBJECT, type Schema, TEXT } from './schema.ts';

const WITHOUT_BODY = new Set([204, 304, 307, 308]);
const PROBLEM: Schema = fields({
  status: { type: 'integer' },
  code: { type: 'string', description: 'A stable error code.' },
  definite: { type: 'boolean', description: 'True if the request did not take effect and never will.' },
  detail: { type: 'string', description: 'A human-readable message.' },
  'condition?': { type: 'integer', description: 'The index of the condition of a transaction that failed.' },
  'error?': { type: 'string', description: 'The code and the message, for Upstash clients.' },
});
const PROBLEM_CONTENT = { [PROBLEM_TYPE]: { schema: { $ref: '#/components/schemas/Problem' } } };

/** An error response shared by many routes. */
interface CommonError {
  readonly status: number;
  readonly name: string;
  readonly description: string;
  readonly appliesTo: (route: Route) => boolean;
}

const always = (): boolean => true;
const needsLogin = ({ login }: Route): boolean => login !== 'never';
const isForClients = ({ isProbe }: Route): boolean => isProbe !== true;

const COMMON_ERRORS: readonly CommonError[] = [
  { status: 400, name: 'Wrong', description: 'The request is invalid and had no effect.', appliesTo: always },
  {
    status: 401,
    name: 'Unauthorized',
    description: 'The credentials are missing or wrong.',
    appliesTo: needsLogin,
  },
  {
    status: 403,
    name: 'Forbidden',
    description: 'The user lacks a permission, or a cross-site request tried to write.',
    appliesTo: needsLogin,
  },
  { status: 408, name: 'TooSlow', description: 'The request was not received in time.', appliesTo: always },
  {
    status: 412,
    name: 'NoEtag',
    description: 'If-Match lists ETags, but the response has none.',
    appliesTo: (route) => !mayWrite(route),
  },
  {
    status: 413,
    name: 'TooLarge',
    description: 'The key or the body is too large.',
    appliesTo: isForClients,
  },
  { status: 417, name: 'Unexpected', description: '`Expect` supports only 100-continue.', appliesTo: always },
  {
    status: 421,
    name: 'Misdirected',
    description: 'The Host header is not an allowed name for this node.',
    appliesTo: isForClients,
  },
  { status: 431, name: 'LongHead', description: 'The headers are too large.', appliesTo: always },
  { status: 500, name: 'Defect', description: 'Internal error.', appliesTo: always },
  {
    status: 501,
    name: 'Unsupported',
    description: 'The Transfer-Encoding or the precondition is not supported.',
    appliesTo: always,
  },
  {
    status: 503,
    name: 'Unavailable',
    description: 'Temporarily unavailable. The request had no effect and is safe to retry.',
    appliesTo: always,
  },
  {
    status: 504,
    name: 'Unknown',
    description: 'The outcome is unknown, for example after a quorum timeout. A write may have taken effect.',
    appliesTo: isForClients,
  },
  {
    status: 507,
    name: 'NoSpace',
    description: 'The replicas have no disk space or memory for a write. It had no effect.',
    appliesTo: isForClients,
  },
];

/** @param version the software version. */
export function openApi(routes: readonly Route[], version: string): Readonly<Record<string, unknown>> {
  const paths: Record<string, Record<string, unknown>> = {};
  const add = (path: string, route: Route, parameters: readonly unknown[], suffix = ''): void => {
    paths[path] = { ...paths[path], [route.method.toLowerCase()]: operationOf(route, parameters, suffix) };
  };
  for (const route of routes) {
    const others = route.parameters.filter((parameter) => parameter !== KEY_BASE64).map(parameterOf);
    add(route.path, route, [...pathParameters(route), ...others]);
    // OpenAPI has no optional path parameters, so the `keyBase64` form needs a path of its own.
    const short = pathWithoutKey(route);
    const key = { ...parameterOf(KEY_BASE64), required: true };
    if (short !== undefined) add(short, route, [key, ...others], '_base64');
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'Quoral',
      version,
      description: 'Keys are arbitrary bytes. In a path or query, percent-encode them as %00 to %ff.',
    },
    paths,
    // The empty alternative stands for a node that requires no login.
    security: [{ basic: [] }, { bearer: [] }, {}],
    components: {
      securitySchemes: {
        basic: { type: 'http', scheme: 'basic' },
        bearer: {
          type: 'http',
          scheme: 'bearer',
          description: '`USER:PASSWORD`, or the password of the default user.',
        },
      },
      schemas: { Problem: PROBLEM },
      responses: Object.fromEntries(
        COMMON_ERRORS.map(({ name, description }) => [name, { description, content: PROBLEM_CONTENT }]),
      ),
    },
  };
}

/** Every status that these routes document, in ascending order. */
export function statusesOf(routes: readonly Route[]): readonly number[] {
  const own = routes.flatMap(({ responses }) => Object.keys(responses).map(Number));
  return [...new Set([...own, ...COMMON_ERRORS.map(({ status }) => status)])].sort((a, b) => a - b);
}

function operationOf(route: Route, parameters: readonly unknown[], suffix: string): Record<string, unknown> {
  const { method, path, summary, consumes } = route;
  const body =
    consumes === undefined
      ? {}
      : {
          requestBody: {
            required: consumes.type === JSON_TYPE,
            content: { [consumes.type]: { schema: consumes.schema } },
          },
        };
  return {
    operationId: `${method.toLowerCase()}${path.replace(/\W+/g, '_')}${suffix}`,
    summary,
    parameters,
    ...body,
    ...(needsLogin(route) ? {} : { security: [] }),
    responses: { ...commonErrorsOf(route), ...responsesOf(route) },
  };
}

function pathParameters({ path }: Route): readonly unknown[] {
  return [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => ({
    name,
    in: 'path',
    required: true,
    schema: name === 'key' ? KEY : TEXT,
  }));
}

function parameterOf(parameter: Parameter<unknown>): Record<string, unknown> {
  const { name, description, allowed, schema = TEXT, isRequired = false } = parameter;
  return {
    name,
    in: parameter.in,
    required: isRequired,
    description: `${description}: ${allowed}`,
    schema,
  };
}

function commonErrorsOf(route: Route): Record<string, unknown> {
  const errors = COMMON_ERRORS.filter(({ appliesTo }) => appliesTo(route));
  return Object.fromEntries(
    errors.map(({ status, name, description }) => [status, commonResponseOf(route, name, description)]),
  );
}

function commonResponseOf(route: Route, name: string, description: string): Record<string, unknown> {
  if (route.method === 'HEAD') return { description };
  if (route.hasOwnErrors) return { description, content: errorContentOf(route) };
  return { $ref: `#/components/responses/${name}` };
}

function responsesOf(route: Route): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(route.responses).map(([text, description]) => {
      const status = Number(text);
      if (WITHOUT_BODY.has(status) || route.method === 'HEAD') return [text, { description }];
      return [text, { description, content: status >= 400 ? errorContentOf(route) : contentOf(route) }];
    }),
  );
}

/** The gateway rejects some requests before the handler runs, and then does not use the route's own format. */
function errorContentOf(route: Route): Record<string, unknown> {
  return route.hasOwnErrors ? { ...contentOf(route), ...PROBLEM_CONTENT } : PROBLEM_CONTENT;
}

function contentOf({ produces = [JSON_TYPE], result = OBJECT }: Route): Record<string, unknown> {
  const schemaOf = (type: string): Schema => (type === JSON_TYPE || type === EVENTS_TYPE ? result : TEXT);
  return Object.fromEntries(produces.map((type) => [type, { schema: schemaOf(type) }]));
}
