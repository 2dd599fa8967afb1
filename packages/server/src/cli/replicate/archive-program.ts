import type { Command } from 'commander'
import { integerIn, type Setting } from '../../config/options.ts'
import { addCommand, type Done } from '../../terminal/add-command.ts'
import type { AdminOptions } from './admin-session.ts'
import type * as Commands from './archive-commands.ts'

const loadCommands = async (): Promise<typeof Commands> => import('./archive-commands.ts')

// These flags select data, so a forgotten environment variable must not set them.
const lineage: Setting = { flag: '--lineage', argument: 'name', description: 'Only this lineage', environment: false }
const machine: Setting = {
  flag: '--machine',
  argument: 'file',
  description: 'Module that exports the machine. A SQLite database needs none',
  environment: false,
}
const optionsFile: Setting = {
  flag: '--options',
  argument: 'file',
  description: "Module that exports the members' options, whose `archive` says how to reach S3",
  environment: false,
}
const json: Setting = { flag: '--json', description: 'Print JSON' }

const restoreSettings: readonly Setting[] = [
  {
    flag: '--time',
    argument: 'time',
    description: 'Restore the state at this time, which needs a zone. Default: the newest state',
    environment: false,
  },
  {
    flag: '--index',
    argument: 'index',
    parse: integerIn(0, Number.MAX_SAFE_INTEGER),
    description: 'Restore the state after this log index instead',
    environment: false,
  },
  { ...lineage, description: 'The lineage to restore. Required if several are alive' },
  machine,
  optionsFile,
  json,
]

const maxAge: Setting = {
  flag: '--max-age',
  argument: 'time',
  description: 'Fail if the last restorable write is older than this, such as 10m or 24h',
  environment: false,
}

const force: Setting = {
  flag: '--force',
  description: 'Delete it even if a cluster may still be using it',
  environment: false,
}

const urlHelp = 'The option `archive.url`, such as s3://bucket/shop or file:///mnt/archive'

const listHelp = `
It reads little more than the listing. The exit code is 1 if that shows a
missing object, or that two clusters have written to one lineage.

Example:
  synod replicate archive list s3://bucket/shop`

const restoreHelp = `
The cluster may keep running. The file appears only when it is complete, and
never replaces a file. If the time cannot be restored, the error names the
nearest points that can.

Example:
  synod replicate archive restore s3://bucket/shop before.db \\
    --time 2027-01-02T13:05:00Z`

const verifyHelp = `
It loads every snapshot and replays all of the log, in a temporary directory
that needs space for the database. The exit code is 1 if it finds damage, or if
the end of the lineage that was last written cannot be restored. An idle cluster
uploads nothing, so --max-age must exceed the longest pause between writes.

Example:
  synod replicate archive verify s3://bucket/shop --max-age 24h`

const snapshotHelp = `
Afterward, the newest state can be restored without any earlier object. Run it
when \`verify\` reports a damaged log. It waits until the upload is complete.

Example:
  synod replicate archive snapshot --endpoints 127.0.0.1:7101`

const keepHelp = `
The archive remembers the longest \`keep\` that its members have had, so that a
copy or a typing error deletes no history. After you have shortened that option
on all members, run this to let the leader delete the older history for good.

Example:
  synod replicate archive keep s3://bucket/shop 2d`

const deleteHelp = `
Without --force, it deletes only a lineage that another one has superseded, and
that has not grown in the last 10 minutes. This cannot be undone.

Example:
  synod replicate archive delete s3://bucket/shop 20270102T053600Z-3f9a0c1b22de`

/** Adds the commands that work on an archive. Only `snapshot` contacts a member, with the flags in `common`. */
export function addArchiveCommands(parent: Command, common: readonly Setting[], done: Done): void {
  const group = parent
    .command('archive')
    .description('List, restore, verify or delete what a cluster has archived.')
    .exitOverride()

  addCommand(group, 'list', 'List the lineages, and the times that can be restored.', [lineage, optionsFile, json])
    .argument('<url>', urlHelp)
    .addHelpText('after', listHelp)
    .action(async (url: string, options: Commands.ArchiveOptions) =>
      done(await (await loadCommands()).list(url, options)),
    )

  addCommand(group, 'restore', 'Write the database as it was at a time, as a plain SQLite file.', restoreSettings)
    .argument('<url>', urlHelp)
    .argument('<file>')
    .addHelpText('after', restoreHelp)
    .action(async (url: string, file: string, options: Commands.RestoreOptions) =>
      done(await (await loadCommands()).restore(url, file, options)),
    )

  addCommand(group, 'verify', 'Check the archive by restoring it.', [lineage, maxAge, machine, optionsFile, json])
    .argument('<url>', urlHelp)
    .addHelpText('after', verifyHelp)
    .action(async (url: string, options: Commands.VerifyOptions) =>
      done(await (await loadCommands()).verify(url, options)),
    )

  addCommand(group, 'snapshot', 'Make the leader upload a snapshot now.', common)
    .addHelpText('after', snapshotHelp)
    .action(async (options: AdminOptions) => done(await (await import('./archive-snapshot.ts')).snapshot(options)))

  addCommand(group, 'keep', 'Confirm a shorter time for which history is kept.', [optionsFile, json])
    .argument('<url>', urlHelp)
    .argument('<time>', 'The new value of `archive.keep`, such as 12h or 2d')
    .addHelpText('after', keepHelp)
    .action(async (url: string, time: string, options: Commands.ArchiveOptions) =>
      done(await (await loadCommands()).keep(url, time, options)),
    )

  addCommand(group, 'delete', 'Delete an old lineage.', [force, optionsFile, json])
    .argument('<url>', urlHelp)
    .argument('<lineage>')
    .addHelpText('after', deleteHelp)
    .action(async (url: string, name: string, options: Commands.DeleteOptions) =>
      done(await (await loadCommands()).remove(url, name, options)),
    )
}
