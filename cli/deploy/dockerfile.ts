/** The Dockerfile of an image with kvd and kvcli, built from a clone of the repository. */
import { instructions } from './file-text.ts';
import {
  CLUSTER_PORT,
  credentialEnvironment,
  type Environment,
  HTTP_PORT,
  IMAGE_DATA,
  PORT,
} from './node-setup.ts';

export interface DockerOptions {
  readonly base: string;
  /** The name to give the image. */
  readonly image: string;
}

/** Where Docker mounts secrets. */
export const DOCKER_SECRETS = '/run/secrets';

/**
 * The credentials are part of it, so a container without them fails to start instead of serving without a login.
 * `QUORAL_BOOTSTRAP` is not, or a container that has lost its volume could start a second cluster.
 */
const ENVIRONMENT: Environment = {
  QUORAL_LISTEN: `0.0.0.0:${PORT}`,
  QUORAL_HTTP: `0.0.0.0:${HTTP_PORT}`,
  QUORAL_DATA: IMAGE_DATA,
  ...credentialEnvironment(DOCKER_SECRETS, false),
};

/** The image has no curl. The certificate need not name the loopback address, and the request carries no secret. */
const PROBE = [
  "require(process.env.QUORAL_TLS_CERT ? 'https' : 'http').get(",
  "{ host: '127.0.0.1', port: process.env.QUORAL_HTTP.split(':').pop(), path: '/livez', rejectUnauthorized: false }, ",
  '(response) => process.exit(response.statusCode === 200 ? 0 : 1))',
].join('');

export function dockerfile({ base, image }: DockerOptions): string {
  const header = instructions(
    [
      'An image with kvd and kvcli. Save this file as Dockerfile in a clone of Quoral, and build it there:',
      `docker build -t ${image} .`,
    ],
    [
      `A node needs QUORAL_NAME, QUORAL_ADVERTISE, and the files cluster-secret and password in ${DOCKER_SECRETS}.`,
    ],
    [
      '"kvcli secret new" prints the content for each. It also needs QUORAL_JOIN, or QUORAL_BOOTSTRAP=true to start a cluster alone.',
    ],
    ['"kvcli deploy compose" and "kvcli deploy kubernetes" set all this up.'],
  );
  const variables = Object.entries(ENVIRONMENT).map(([name, value]) => `${name}=${value}`);
  return `${header}

FROM ${base} AS build
WORKDIR /build
COPY . .
RUN npm ci --ignore-scripts
# Builds the package, and gives it the runtime dependencies of package-lock.json.
RUN npm pack && tar xzf quoral-*.tgz
RUN npm prune --omit=dev --ignore-scripts && mv node_modules package/

FROM ${base}
COPY --from=build /build/package /opt/quoral
RUN ln -s /opt/quoral/dist/cli/kvd.js /usr/local/bin/kvd && \\
    ln -s /opt/quoral/dist/cli/kvcli.js /usr/local/bin/kvcli && \\
    install -d -o node -g node ${IMAGE_DATA}
ENV ${variables.join(' \\\n    ')}
USER node
VOLUME ${IMAGE_DATA}
EXPOSE ${PORT} ${HTTP_PORT} ${CLUSTER_PORT}
STOPSIGNAL SIGTERM
# Liveness only: a node that is slow, recovering or cut off from its peers must not be restarted for it.
HEALTHCHECK --interval=10s --timeout=10s --start-period=5m --retries=6 \\
    CMD ["node", "-e", ${JSON.stringify(PROBE)}]
ENTRYPOINT ["kvd"]
`;
}
