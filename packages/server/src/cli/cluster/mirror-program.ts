import type { Command } from 'commander'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import { clientSettings, destinationSettings } from '../client-settings.ts'
import { integerIn } from '../../config/options.ts'
import type { Setting } from '../../config/options.ts'
import type { DestinationOptions } from '../kv/destination.ts'
import type { MirrorOptions } from '../kv/mirror-command.ts'

// Declares the commands that connect to two clusters: `synod make-mirror` and `synod compare`. Each action imports the
// command's code only when it runs, and passes the exit code to `done`. `environment: false` means that no SYNOD_*
// variable can set a flag.

const mirrorSettings: readonly Setting[] = [
  { flag: '--prefix', argument: 'prefix', description: 'Copy only keys with this prefix', environment: false },
  {
    flag: '--dest-prefix',
    argument: 'prefix',
    description: 'Replace --prefix with this in the destination',
    environment: false,
  },
  { flag: '--no-dest-prefix', description: 'Remove --prefix in the destination', environment: false },
  {
    flag: '--rev',
    argument: 'revision',
    parse: integerIn(1, Number.MAX_SAFE_INTEGER),
    description: 'Skip the initial copy, and resume with the changes from this revision',
    environment: false,
  },
]

export function addMirror(program: Command, done: Done): void {
  addCommand(
    program,
    'make-mirror',
    'Mirror keys to another Synod or etcd cluster. Copies all keys, and then each change until Ctrl-C.',
    [...mirrorSettings, ...destinationSettings, ...clientSettings],
  )
    .argument('<destination>', 'Comma-separated endpoints of the destination')
    .addHelpText(
      'after',
      `
Every 30 seconds, and when it stops, it prints the revision up to which the
destination is complete. To resume, pass the next revision to --rev. Leases are
not copied.

Example:
  synod make-mirror http://10.0.0.9:2379 --endpoints 10.0.0.1:2379`,
    )
    .action(async (destination: string, options: MirrorOptions) =>
      done(await (await import('../kv/mirror-command.ts')).makeMirror(destination, options)),
    )
}

export function addCompare(program: Command, done: Done): void {
  const description = 'Compare the data of two etcd or Synod clusters. Exits with 0 only if they match.'
  addCommand(program, 'compare', description, [...destinationSettings, ...clientSettings])
    .argument('<destination>', 'Comma-separated endpoints of the cluster to compare with --endpoints')
    .addHelpText(
      'after',
      `
It compares the revision; each key's value, revisions, version and lease; each
lease's granted TTL; and users, roles and permissions. It does not compare
passwords, remaining TTLs or earlier revisions, and it changes no data.

Stop all writers first. With authentication, it needs the root role.

Example:
  synod compare 10.0.0.1:2379 --endpoints old-etcd:2379`,
    )
    .action(async (destination: string, options: DestinationOptions) =>
      done(await (await import('../kv/compare-command.ts')).compare(destination, options)),
    )
}
