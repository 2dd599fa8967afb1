import type { Command } from 'commander'
import { addSettings } from '../../config/options.ts'
import type { Setting } from '../../config/options.ts'
import { defaultRevisionBump, parseRevisionBump, startSettings } from '../../config/start-settings.ts'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import { clientSettings } from '../client-settings.ts'
import type { ClientOptions } from '../client.ts'
import type { PodOptions } from './pod.ts'
import type { RestoreOptions } from './restore.ts'

/** How a pod finds the other pods and Kubernetes. A pod's ordinal is the number in its name: 2 for `synod-2`. */
const podSettings: readonly Setting[] = [
  {
    flag: '--pod-peer-url',
    argument: 'url',
    description: 'Peer URL of each pod, with {n} for its ordinal',
    required: true,
  },
  {
    flag: '--pod-client-url',
    argument: 'url',
    description: 'Client URL of each pod, with {n} for its ordinal',
    required: true,
  },
  { flag: '--api-server', argument: 'url', description: 'URL of the Kubernetes API server', required: true },
  {
    flag: '--service-account-dir',
    argument: 'directory',
    description: "Directory with the pod's token, ca.crt and namespace",
    required: true,
  },
]

const restoreSettings: readonly Setting[] = [
  { flag: '--replace', description: 'Replace the cluster even if it has a quorum', environment: false },
  {
    flag: '--bump-revision',
    argument: 'amount',
    description:
      'Increase the revision by this amount, and mark older revisions as compacted. 0 keeps the revisions and their history',
    fallback: defaultRevisionBump,
    parse: parseRevisionBump,
    environment: false,
  },
]

/**
 * Matches the flags of `synod start` that these commands do not accept. All pods of a StatefulSet have the same flags,
 * but these must differ between pods, so the commands work them out. With `--force-new-cluster`, for example, every pod
 * would form a cluster of its own.
 */
const perPodFlagPattern = /^--(initial-|create|advertise-client-urls|config-file|force-new-cluster|bump-revision)/
/** Matches the client flags with which a pod authenticates to the other pods. */
const clientTlsFlagPattern = /^--(cacert|cert|key)$/

const startHelp = `
It also takes the flags of synod start, except --config-file, --initial-*,
--create, --advertise-client-urls, --force-new-cluster and --bump-revision.
--name must be the pod's name.
The certificate must belong to root if authentication is enabled.

  - A pod with data starts with it.
  - A pod without data joins the running cluster under a new member ID, and
    first removes the member that was at its address. So does a pod whose
    member was removed, after deleting that member's data.
  - The first majority of the pods forms a cluster, only once. The ConfigMap
    STATEFULSET-bootstrap records it. Later, an empty pod waits for a quorum.
  - Pods beyond the StatefulSet's replicas are removed from the cluster, unless
    it is scaled to 0.
  - After SIGTERM, a member keeps running while the quorum depends on it, unless
    all pods are being deleted or there are fewer than three.
  - A file named force-new-cluster in the data directory acts like that flag at
    the next start, unless the other pods have a quorum. It is then deleted.
    A number in the file acts like --bump-revision.

Example:
  synod kubernetes start --name synod-0 --data-dir /var/lib/synod/data \\
    --pod-peer-url 'https://synod-{n}.synod.default.svc:2380' …`

const restoreHelp = `
Run it in any pod of the chart, whose environment has the other settings.
<file> is a snapshot of Synod or etcd, or - for standard input.

The command verifies the snapshot, adds the chart's users to a copy, and enables
authentication in it. Only then does it record the restore. The pods restart,
keep their old data beside the data directory, and form a new cluster.

Example:
  kubectl exec -i synod-0 -- synod kubernetes restore - < backup.db`

const usersHelp = `
Clients are identified by the common names of their certificates. The command
creates root and the listed users without passwords, and gives each listed user
a role named chart-USER with exactly these permissions. It deletes other roles
whose names begin with chart-, and changes nothing else.

Example:
  synod kubernetes users '{"app": {"app/": "readwrite", "shared/": "read"}}'`

function hiddenFromHelp(setting: Setting): Setting {
  return { ...setting, hidden: true }
}

/**
 * Adds the commands that the Helm chart runs. Each loads its code only when it runs, and passes its exit code to
 * `done`.
 */
export function addKubernetes(program: Command, done: Done): void {
  const kubernetes = program.command('kubernetes').description('Commands that the Helm chart runs.').exitOverride()
  const podAndTlsSettings = [...podSettings, ...clientSettings.filter(({ flag }) => clientTlsFlagPattern.test(flag))]
  const memberSettings = startSettings.filter(({ flag }) => !perPodFlagPattern.test(flag))

  const start = addCommand(kubernetes, 'start', 'Run the member of a StatefulSet pod.', podAndTlsSettings)
  addSettings(start, memberSettings.map(hiddenFromHelp))
    .addHelpText('after', startHelp)
    .action(async (options: PodOptions) => done(await (await import('./start-pod.ts')).startPod(options)))

  const restore = addCommand(
    kubernetes,
    'restore',
    "Replace the data of the chart's cluster with a snapshot.",
    restoreSettings,
  )
  // Inside a pod, these settings come from the environment, so the help does not list them.
  addSettings(restore, [...podAndTlsSettings, ...memberSettings].map(hiddenFromHelp))
    .argument('<file>')
    .addHelpText('after', restoreHelp)
    .action(async (file: string, options: RestoreOptions) =>
      done(await (await import('./restore.ts')).restore(file, options)),
    )

  addCommand(kubernetes, 'users', 'Create users from a JSON description, and enable authentication.', clientSettings)
    .argument('<json>')
    .addHelpText('after', usersHelp)
    .action(async (json: string, options: ClientOptions) =>
      done(await (await import('./apply-users.ts')).applyUsers(json, options)),
    )
}
