import type { Command } from 'commander'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import { clientSettings, format, serializable } from '../client-settings.ts'
import type { Setting } from '../../config/options.ts'
import { defaultRevisionBump, parseRevisionBump, startSettings } from '../../config/start-settings.ts'
import type { SnapshotRestoreOptions } from './restore.ts'
import type { SnapshotSaveOptions } from './save.ts'
import type { SnapshotStatusOptions } from './status.ts'

// Declares `synod snapshot save`, `status` and `restore`. Each action imports the command's code only when it runs, and
// passes the exit code to `done`. `environment: false` means that no SYNOD_* variable sets a flag.

const skipHashCheck: Setting = {
  flag: '--skip-hash-check',
  description: "Accept a file without a checksum, such as a copy of an etcd member's database",
  environment: false,
}

const etcdWalDir: Setting = {
  flag: '--etcd-wal-dir',
  argument: 'directory',
  description: "With etcd's data directory: etcd's --wal-dir, if it had one",
  environment: false,
}

const sourceDescription = "Snapshot saved by synod or etcdctl, or a stopped etcd's data directory"

const survivorsHelp = `Given the snapshots that save --data-dir has written on several survivors, it
takes the one that an election would choose, and says why.`

/** The flags of `synod start` that `restore` needs too, because they determine the restored member's identity. */
const identityFlags = new Set([
  '--config-file',
  '--name',
  '--data-dir',
  '--initial-cluster',
  '--initial-cluster-token',
  '--initial-advertise-peer-urls',
  '--engine',
  '--signers-file',
])

const restoreSettings: readonly Setting[] = [
  ...startSettings.filter(({ flag }) => identityFlags.has(flag)),
  {
    flag: '--bump-revision',
    argument: 'count',
    parse: parseRevisionBump,
    description: `Increase the revision by this amount, and mark older revisions as compacted. 0 keeps the revisions and their history (default: ${defaultRevisionBump}, or 0 for etcd's data directory)`,
    environment: false,
  },
  {
    flag: '--mark-compacted',
    description: 'Accepted as in etcdutl. Every bump of the revision implies it',
    environment: false,
  },
  skipHashCheck,
  etcdWalDir,
]

const saveSettings: readonly Setting[] = [
  ...clientSettings,
  {
    ...serializable,
    description: 'If no endpoint can reach a quorum, save a possibly stale snapshot instead of failing',
  },
  {
    flag: '--data-dir',
    argument: 'directory',
    description:
      "Read a stopped member's files instead of connecting to --endpoints. Needs no quorum and no login. Repeat it for each survivor",
    repeatable: true,
    environment: false,
  },
  {
    flag: '--skip-damaged',
    description: 'With --data-dir: if files are damaged, save the newest intact data instead of failing',
    environment: false,
  },
]

/** Adds the backup and restore commands. */
export function addSnapshotCommands(program: Command, done: Done): void {
  const snapshot = program.command('snapshot').description('Back up and restore a cluster.').exitOverride()
  addSave(snapshot, done)
  addStatus(snapshot, done)
  addRestore(snapshot, done)
}

function addSave(snapshot: Command, done: Done): void {
  addCommand(snapshot, 'save', 'Save a snapshot of a running cluster or a stopped member.', saveSettings)
    .argument('<file>')
    .addHelpText(
      'after',
      `
The snapshot comes from the first endpoint that can reach a quorum, so it has
every write that was acknowledged before the command started.

The file has etcd's database format, so etcdctl snapshot status and etcdutl
snapshot restore can read it too. It is named <file>.part until it is complete.
It then replaces an earlier snapshot of the same history, but no other file.

Of several --data-dir, it saves the one that an election would choose.

Examples:
  synod snapshot save backup.db --endpoints 10.0.0.1:2379
  synod snapshot save rescued.db --data-dir /var/lib/synod`,
    )
    .action(async (file: string, options: SnapshotSaveOptions) =>
      done(await (await import('./save.ts')).snapshotSave(file, options)),
    )
}

function addStatus(snapshot: Command, done: Done): void {
  addCommand(snapshot, 'status', 'Verify a snapshot file and summarize its contents.', [
    skipHashCheck,
    etcdWalDir,
    { flag: '--json', description: 'Print JSON' },
    format,
  ])
    .argument('<file...>', sourceDescription)
    .addHelpText(
      'after',
      `\n${survivorsHelp}\n\nExamples:\n  synod snapshot status backup.db\n  synod snapshot status rescued-a.db rescued-b.db`,
    )
    .action(async (files: [string, ...string[]], options: SnapshotStatusOptions) =>
      done(await (await import('./status.ts')).snapshotStatus(files, options)),
    )
}

function addRestore(snapshot: Command, done: Done): void {
  const description = "Create a member's data directory from a snapshot. The restored members form a new cluster."
  addCommand(snapshot, 'restore', description, restoreSettings)
    .argument('<file...>', sourceDescription)
    .addHelpText(
      'after',
      `
Run it once for each member, with the same file and with the settings that you
will start that member with.

${survivorsHelp}

Given etcd's data directory, it also replays etcd's write-ahead log. Each member
then imports its own directory, which is left unchanged.

Examples:
  synod snapshot restore backup.db && synod start
  synod snapshot restore backup.db --config-file /etc/synod/synod.yaml
  synod snapshot restore /var/lib/etcd --data-dir /var/lib/synod
  synod snapshot restore backup.db --name a --data-dir /var/lib/synod \\
    --initial-cluster a=https://10.0.0.1:2380,b=https://10.0.0.2:2380`,
    )
    // Before the action runs, fill in the options that come from `--config-file`.
    .hook('preAction', async (command) => (await import('./member-config-file.ts')).applyMemberConfigFile(command))
    .action(async (files: [string, ...string[]], options: SnapshotRestoreOptions) =>
      done(await (await import('./restore.ts')).snapshotRestore(files, options)),
    )
}
