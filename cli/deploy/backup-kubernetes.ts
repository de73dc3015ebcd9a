/** The Kubernetes workload of a continuous backup, for a cluster from `kubernetes.ts` in the same namespace. */
import { UsageError } from '../usage-error.ts';
import { type BackupOptions, backupArguments, clientFiles, createKey, KEY_FILE } from './backup-setup.ts';
import { indented, instructions, quoted } from './file-text.ts';
import {
  CONTAINER_SECURITY,
  CREDENTIALS,
  claimSpec,
  kubectlCommand,
  podSettings,
  type WorkloadOptions,
} from './kubernetes.ts';
import { PORT } from './node-setup.ts';
import { RESOURCE_NAME_MAX } from './option-values.ts';

const SUFFIX = '-backup';
const VOLUME = '/backups';

/** @throws UsageError if the cluster's name leaves no room for the suffix. */
export function backupManifest(options: WorkloadOptions & BackupOptions): string {
  const { name: cluster, namespace, image } = options;
  const name = cluster + SUFFIX;
  if (name.length > RESOURCE_NAME_MAX)
    throw new UsageError(
      `a backup needs a --name of at most ${RESOURCE_NAME_MAX - SUFFIX.length} characters`,
    );
  const kubectl = kubectlCommand(options);
  // A subdirectory, because the root of a volume may have lost+found.
  const directory = `${VOLUME}/${cluster}`;
  const header = instructions(
    [`A continuous backup of the Quoral cluster ${cluster}. Save this file as quoral-backup.yaml.`],
    createKey('backup-secrets', `${kubectl} create secret generic ${name}-key --from-file=backup-secrets`),
    [
      'Start the backup:',
      'kubectl apply -f quoral-backup.yaml',
      `${kubectl} rollout status statefulset/${name}`,
    ],
    [`The backups are in ${directory} of the pod ${name}-0. Copy them out of Kubernetes regularly.`],
  );
  const hosts = [`${cluster}-client.${namespace}.svc:${PORT}`];
  const args = backupArguments(options, { hosts, credentials: CREDENTIALS, directory }).flat();
  const labels = `{ app.kubernetes.io/name: quoral-backup, app.kubernetes.io/instance: ${quoted(cluster)} }`;
  const secret = (secretName: string, files: readonly string[]) =>
    `- secret: { name: ${quoted(secretName)}, items: [${files.map((file) => `{ key: ${file}, path: ${file} }`).join(', ')}] }`;
  return `${header}

apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ${quoted(name)}
  namespace: ${quoted(namespace)}
  labels: ${labels}
spec:
  serviceName: ${quoted(name)}
  # Only one process may write the directory. Unlike a Deployment, a StatefulSet starts no pod before the old one has ended.
  replicas: 1
  # Otherwise a pod that cannot start would block the update that fixes it.
  podManagementPolicy: Parallel
  selector:
    matchLabels: ${labels}
  template:
    metadata:
      labels: ${labels}
    spec:
      ${indented(6, podSettings(options))}
      containers:
        - name: backup
          image: ${quoted(image)}
          command: [kvcli]
          args: [${args.map(quoted).join(', ')}]
          resources:
            requests: { cpu: 100m, memory: 256Mi }
          ${indented(10, CONTAINER_SECURITY)}
          volumeMounts:
            - { name: backups, mountPath: ${VOLUME} }
            - { name: credentials, mountPath: ${CREDENTIALS}, readOnly: true }
      volumes:
        - name: credentials
          projected:
            defaultMode: ${0o440} # 0440
            sources:
              ${secret(`${cluster}-credentials`, clientFiles(options))}
              ${secret(`${name}-key`, [KEY_FILE])}
  volumeClaimTemplates:
    - metadata: { name: backups }
      spec:
        ${indented(8, claimSpec(options))}
`;
}
