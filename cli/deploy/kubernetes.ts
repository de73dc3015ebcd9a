/** The Kubernetes manifests: a StatefulSet whose pod names are the nodes' names, two services and a disruption budget. */
import { shellWord } from '../text/shell-word.ts';
import { indented, instructions, quoted, type Step, wholeSize } from './file-text.ts';
import {
  CLUSTER_PORT,
  clientComment,
  clusterEnvironment,
  createCredentials,
  credentialEnvironment,
  HTTP_PORT,
  healthCommand,
  IMAGE_DATA,
  IMAGE_USER_ID,
  kvcliCommand,
  PORT,
  STOP_SECONDS,
} from './node-setup.ts';

export interface WorkloadOptions {
  /** The name of the cluster's StatefulSet. */
  readonly name: string;
  readonly namespace: string;
  readonly image: string;
  /** The name of the secret with the login to the image's registry. */
  readonly pullSecret?: string;
  /** Bytes per pod. */
  readonly disk: number;
  readonly storageClass?: string;
}

export interface KubernetesOptions extends WorkloadOptions {
  readonly nodes: number;
  /** Bytes per node. */
  readonly memory: number;
  readonly shareHosts?: true;
  readonly tls?: boolean;
}

/** Not `/run/secrets`, where Kubernetes mounts service account tokens. */
export const CREDENTIALS = '/etc/quoral';

export const CONTAINER_SECURITY = [
  'securityContext:',
  '  allowPrivilegeEscalation: false',
  '  readOnlyRootFilesystem: true',
  '  capabilities: { drop: [ALL] }',
];

/** The host cannot serve as the zone: a node keeps the zone of its first start, and its pod may move. */
const SHARED_HOSTS_WARNING: readonly Step[] = [
  [
    'WARNING: with --share-hosts, one host can hold all replicas of a key, and lose them all. Use it only for a trial.',
  ],
];

export function kubernetesManifests(options: KubernetesOptions): string {
  const documents = [services(options), statefulSet(options), disruptionBudget(options)];
  const place = 'inside the Kubernetes cluster, where these names resolve,';
  const clients = clientComment(podAddresses(options), place, options.tls === true);
  return `${header(options)}\n\n${documents.join('\n---\n')}\n\n${clients}\n`;
}

function header(options: KubernetesOptions): string {
  const { name, nodes, tls = false } = options;
  const kubectl = kubectlCommand(options);
  const tlsHosts = [podHost(options, '*'), ...clientHosts(options), '127.0.0.1'];
  const health = (pod: string) =>
    `${kubectl} exec ${name}-${pod} -- ${healthCommand(CREDENTIALS, tls, nodes)}`;
  return instructions(
    ['A Quoral cluster. Save this file as quoral.yaml.'],
    ...(options.shareHosts ? SHARED_HOSTS_WARNING : []),
    ...imageSteps(options),
    [
      'Create the credentials, once, and keep the directory safe:',
      ...createCredentials('secrets', tls ? tlsHosts : undefined),
      `${kubectl} create secret generic ${name}-credentials --from-file=secrets`,
    ],
    [
      'Start the cluster:',
      'kubectl apply -f quoral.yaml',
      `${kubectl} wait statefulset/${name} --for=jsonpath='{.status.availableReplicas}'=${nodes} --timeout=10m`,
      health('0'),
    ],
    [
      'Applying a change restarts no pod. This restarts them in turn, and stops if the cluster is not healthy:',
      `(for i in $(seq 0 ${nodes - 1}); do`,
      `  ${health('$i')} &&`,
      `  ${kubectl} delete pod ${name}-$i || exit`,
      `done && ${health('0')})`,
    ],
  );
}

function imageSteps(options: KubernetesOptions): Step[] {
  const { image, pullSecret } = options;
  // As in Docker, the first part of a name is a registry only if it looks like a host.
  const registry = /^(localhost|[^/]*[.:][^/]*)\//.exec(image)?.[1];
  const source = image.includes('/')
    ? `Build the image with "kvcli deploy docker", and push it as ${image}.`
    : `The image ${image} names no registry, so load it onto every host, or print this file with --image REGISTRY/${image}.`;
  if (pullSecret === undefined) return [[source]];
  const server = registry === undefined ? '' : ` --docker-server=${registry}`;
  return [
    [source],
    [
      'Store the login to the registry, unless this secret exists:',
      `${kubectlCommand(options)} create secret docker-registry ${pullSecret}${server} \\`,
      '  --docker-username="$REGISTRY_USER" --docker-password="$REGISTRY_PASSWORD"',
    ],
  ];
}

/** This procedure and the next are not at the top of the file, whose commands can be run as one script. */
function shrinkComment(options: KubernetesOptions): string[] {
  const { name, tls = false } = options;
  const kubectl = kubectlCommand(options);
  return instructions([
    'Applying a lower number deletes pods at once, with their replicas. First remove each, with N as the highest pod number:',
    `${kubectl} exec ${name}-0 -- ${kvcliCommand(CREDENTIALS, tls)} cluster leave ${name}-$N --wait &&`,
    `${kubectl} scale statefulset/${name} --replicas=$N &&`,
    `${kubectl} delete pvc data-${name}-$N`,
  ]).split('\n');
}

function growComment(options: KubernetesOptions): string[] {
  const { name } = options;
  const kubectl = kubectlCommand(options);
  const patch = { spec: { resources: { requests: { storage: wholeSize(options.disk, 'Mi', 'Gi') } } } };
  return instructions([
    'Kubernetes refuses to change this template. To grow the volumes to its size, while the pods keep running:',
    `claims=$(${kubectl} get pvc -o name -l app.kubernetes.io/name=quoral,app.kubernetes.io/instance=${name}) &&`,
    `${kubectl} patch $claims -p '${JSON.stringify(patch)}' &&`,
    `${kubectl} delete statefulset/${name} --cascade=orphan &&`,
    'kubectl apply -f quoral.yaml',
  ]).split('\n');
}

export function kubectlCommand({ namespace }: WorkloadOptions): string {
  return `kubectl -n ${shellWord(namespace)}`;
}

/** The DNS name of a pod. It leaves out the cluster's domain, which the resolver of every pod appends. */
function podHost({ name, namespace }: KubernetesOptions, pod: string): string {
  return `${pod}.${name}.${namespace}.svc`;
}

function podAddresses(options: KubernetesOptions): string[] {
  return Array.from(
    { length: options.nodes },
    (_, i) => `${podHost(options, `${options.name}-${i}`)}:${PORT}`,
  );
}

function clientHosts({ name, namespace }: KubernetesOptions): string[] {
  return ['', `.${namespace}`, `.${namespace}.svc`, `.${namespace}.svc.cluster.local`].map(
    (domain) => `${name}-client${domain}`,
  );
}

function labels({ name }: KubernetesOptions): string {
  return `{ app.kubernetes.io/name: quoral, app.kubernetes.io/instance: ${quoted(name)} }`;
}

function metadata(options: KubernetesOptions, suffix = ''): string {
  return `metadata:
  name: ${quoted(options.name + suffix)}
  namespace: ${quoted(options.namespace)}
  labels: ${labels(options)}`;
}

function services(options: KubernetesOptions): string {
  const selection = `selector: ${labels(options)}
  ports:
    - { name: quoral, port: ${PORT} }
    - { name: http, port: ${HTTP_PORT} }
    - { name: redis-cluster, port: ${CLUSTER_PORT} }`;
  return `# Gives each pod its DNS name. Pods must find each other before they are ready.
apiVersion: v1
kind: Service
${metadata(options)}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ${selection}
---
# For clients: leads only to ready pods.
apiVersion: v1
kind: Service
${metadata(options, '-client')}
spec:
  ${selection}`;
}

/** `kubectl exec` runs kvcli within the node's container. It takes about 32 MiB. */
const KVCLI_MIB = 64;

function statefulSet(options: KubernetesOptions): string {
  const { name, nodes, image, tls = false } = options;
  const memory = wholeSize(options.memory + KVCLI_MIB * 1024 * 1024, 'Mi', 'Gi');
  const probe = (path: string) =>
    `httpGet: { path: ${quoted(path)}, port: http, scheme: ${tls ? 'HTTPS' : 'HTTP'} }`;
  return `apiVersion: apps/v1
kind: StatefulSet
${metadata(options)}
spec:
  serviceName: ${quoted(name)}
  ${indented(2, shrinkComment(options))}
  replicas: ${nodes}
  # No pod of a new cluster is ready before the others have started.
  podManagementPolicy: Parallel
  # A rolling update can stop a pod while another is down or recovering, and ignores the disruption budget.
  # The null clears the settings of an existing StatefulSet that had rolling updates.
  updateStrategy: { type: OnDelete, rollingUpdate: null }
  selector:
    matchLabels: ${labels(options)}
  template:
    metadata:
      labels: ${labels(options)}
    spec:
      terminationGracePeriodSeconds: ${STOP_SECONDS}
      ${indented(6, podSettings(options))}
      affinity:
        podAntiAffinity:
          ${indented(10, antiAffinity(options))}
      containers:
        - name: quoral
          image: ${quoted(image)}
          env:
            - { name: QUORAL_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            ${indented(12, environment(options))}
          ports:
            - { name: quoral, containerPort: ${PORT} }
            - { name: http, containerPort: ${HTTP_PORT} }
            - { name: redis-cluster, containerPort: ${CLUSTER_PORT} }
          # These two probes do not depend on other pods. A node is restarted only after a minute without any response.
          startupProbe:
            ${probe('/livez')}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 150
          livenessProbe:
            ${probe('/livez')}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          # A pod is ready once it counts as a replica, so the disruption budget waits for its data and its links.
          readinessProbe:
            ${probe('/readyz?replica')}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          # Services stop routing to a terminating pod only after a moment.
          lifecycle:
            preStop: { exec: { command: [sleep, "5"] } }
          # The memory includes ${KVCLI_MIB}Mi for kvcli, which the node leaves free.
          # No CPU limit: a throttled node looks like a failed one to its peers.
          resources:
            requests: { cpu: ${options.shareHosts ? '250m' : '"1"'}, memory: ${memory} }
            limits: { memory: ${memory} }
          ${indented(10, CONTAINER_SECURITY)}
          volumeMounts:
            - { name: data, mountPath: ${IMAGE_DATA} }
            - { name: credentials, mountPath: ${CREDENTIALS}, readOnly: true }
            - { name: counters, mountPath: /dev/shm }
      volumes:
        - name: credentials
          secret: { secretName: ${quoted(`${name}-credentials`)}, defaultMode: ${0o440} } # 0440
        # Outlasts a crash of the container, so the node finds its commit counter, which tells it whether its volume has lost writes.
        - name: counters
          emptyDir: { medium: Memory, sizeLimit: 16Mi }
  ${indented(2, growComment(options))}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        ${indented(8, claimSpec(options))}`;
}

/** The pod's user, and what it may use of Kubernetes. */
export function podSettings({ pullSecret }: WorkloadOptions): string[] {
  return [
    'automountServiceAccountToken: false',
    'enableServiceLinks: false',
    ...(pullSecret === undefined ? [] : [`imagePullSecrets: [{ name: ${quoted(pullSecret)} }]`]),
    'securityContext:',
    '  runAsNonRoot: true',
    `  runAsUser: ${IMAGE_USER_ID}`,
    `  runAsGroup: ${IMAGE_USER_ID}`,
    `  fsGroup: ${IMAGE_USER_ID}`,
    '  fsGroupChangePolicy: OnRootMismatch',
    '  seccompProfile: { type: RuntimeDefault }',
  ];
}

export function claimSpec({ storageClass, disk }: WorkloadOptions): string[] {
  return [
    'accessModes: [ReadWriteOnce]',
    ...(storageClass === undefined ? [] : [`storageClassName: ${quoted(storageClass)}`]),
    `resources: { requests: { storage: ${wholeSize(disk, 'Mi', 'Gi')} } }`,
  ];
}

function environment(options: KubernetesOptions): string[] {
  const own = podHost(options, '$(QUORAL_NAME)');
  return Object.entries({
    QUORAL_ADVERTISE: `${own}:${PORT}`,
    // The first is the address that other nodes redirect to. The rest only allow those Host headers.
    QUORAL_HTTP_ADVERTISE: [own, ...clientHosts(options)].map((host) => `${host}:${HTTP_PORT}`).join(','),
    QUORAL_REDIS_CLUSTER_LISTEN: `0.0.0.0:${CLUSTER_PORT}`,
    QUORAL_MEMORY_RESERVE: `${KVCLI_MIB}MiB`,
    ...clusterEnvironment(podAddresses(options)),
    ...credentialEnvironment(CREDENTIALS, options.tls === true),
  }).map(([name, value]) => `- { name: ${name}, value: ${quoted(value)} }`);
}

function antiAffinity(options: KubernetesOptions): string[] {
  const term = ['topologyKey: kubernetes.io/hostname', `labelSelector: { matchLabels: ${labels(options)} }`];
  if (!options.shareHosts)
    return ['requiredDuringSchedulingIgnoredDuringExecution:', `  - ${term[0]}`, `    ${term[1]}`];
  return [
    'preferredDuringSchedulingIgnoredDuringExecution:',
    '  - weight: 100',
    '    podAffinityTerm:',
    ...term.map((line) => `      ${line}`),
  ];
}

function disruptionBudget(options: KubernetesOptions): string {
  return `apiVersion: policy/v1
kind: PodDisruptionBudget
${metadata(options)}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: ${labels(options)}`;
}
