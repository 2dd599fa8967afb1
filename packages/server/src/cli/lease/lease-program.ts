import type { Command } from 'commander'
import { integerIn } from '../../config/options.ts'
import type { Setting } from '../../config/options.ts'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import type { ClientOptions } from '../client.ts'
import { clientSettings } from '../client-settings.ts'
import type { KeepAliveOptions, TimeToLiveOptions } from './lease-commands.ts'
import type { ElectOptions, TurnCommandOptions } from './turn-commands.ts'

/** The longest TTL that the store accepts, in seconds. */
const ttlMax = 9_000_000_000
const defaultTtlSeconds = 10

/**
 * Adds the commands for leases, and for the locks and elections built on them. Each action imports the command's code
 * only when it runs, and passes the exit code to `done`.
 */
export function addLeaseCommands(program: Command, done: Done): void {
  const lease = program
    .command('lease')
    .description('Manage leases, which delete their keys when they expire.')
    .exitOverride()
  const addCommandWithId = (name: string, description: string, settings: readonly Setting[]): Command =>
    addCommand(lease, name, description, [...settings, ...clientSettings]).argument('<id>', 'Lease ID, in hexadecimal')

  addCommand(lease, 'grant', 'Create a lease that expires unless it is renewed.', clientSettings)
    .argument('<seconds>', 'Time to live (TTL)', integerIn(1, Number.MAX_SAFE_INTEGER))
    .addHelpText('after', '\nExample:\n  synod lease grant 60\n  synod put worker/1 ready --lease 32695410dcc0ca06')
    .action(async (ttl: number, options: ClientOptions) =>
      done(await (await import('./lease-commands.ts')).leaseGrant(ttl, options)),
    )

  addCommandWithId('revoke', 'Revoke a lease and delete its keys.', [])
    .addHelpText('after', '\nExample:\n  synod lease revoke 32695410dcc0ca06')
    .action(async (id: string, options: ClientOptions) =>
      done(await (await import('./lease-commands.ts')).leaseRevoke(id, options)),
    )

  addCommandWithId('timetolive', 'Show the remaining time of a lease.', [
    { flag: '--keys', description: 'Also list the attached keys', environment: false },
  ])
    .addHelpText('after', '\nExample:\n  synod lease timetolive 32695410dcc0ca06 --keys')
    .action(async (id: string, options: TimeToLiveOptions) =>
      done(await (await import('./lease-commands.ts')).leaseTimeToLive(id, options)),
    )

  addCommand(lease, 'list', 'List all leases.', clientSettings)
    .addHelpText('after', '\nExample:\n  synod lease list')
    .action(async (options: ClientOptions) => done(await (await import('./lease-commands.ts')).leaseList(options)))

  addCommandWithId('keep-alive', 'Keep renewing a lease until Ctrl-C. Uses any member that responds.', [
    { flag: '--once', description: 'Renew once and exit', environment: false },
  ])
    .addHelpText('after', '\nExample:\n  synod lease keep-alive 32695410dcc0ca06')
    .action(async (id: string, options: KeepAliveOptions) =>
      done(await (await import('./lease-commands.ts')).leaseKeepAlive(id, options)),
    )

  addLockAndElect(program, done)
}

/** `environment: false` means that no SYNOD_* variable sets the flag. */
const ttlSetting: Setting = {
  flag: '--ttl',
  argument: 'seconds',
  fallback: defaultTtlSeconds,
  parse: integerIn(1, ttlMax),
  description: 'Lease TTL: how long the lock or leadership is still held if this process dies or is disconnected',
  environment: false,
}

function addLockAndElect(program: Command, done: Done): void {
  addCommand(program, 'lock', 'Hold a lock while a command runs, or until Ctrl-C.', [ttlSetting, ...clientSettings])
    .argument('<name>')
    .argument('[command...]', 'Command to run. Put it after -- if it has flags')
    .addHelpText(
      'after',
      `
Waits for the lock, runs the command, and exits with the command's exit code.
The command receives the lock's key in ETCD_LOCK_KEY and a fencing token in
ETCD_LOCK_REV. The token increases with each holder, so the protected resource
should reject an older one. If the lock may have been lost, the command gets
SIGTERM. These locks are compatible with those of etcd's clients.

Examples:
  synod lock backup -- ./backup.sh --all
  synod lock backup              # prints its key, and holds it until Ctrl-C`,
    )
    .action(async (name: string, command: string[], options: TurnCommandOptions) =>
      done(await (await import('./turn-commands.ts')).lock(name, command, options)),
    )

  addCommand(program, 'elect', 'Campaign in a leader election, or observe one.', [
    {
      flag: '--listen',
      short: '-l',
      description: 'Do not campaign. Print the current leader and each later one',
      environment: false,
    },
    ttlSetting,
    ...clientSettings,
  ])
    .argument('<election>')
    .argument('[proposal]', 'Value to publish when elected, such as an address')
    .addHelpText(
      'after',
      `
Prints the leader's key and proposal on separate lines. An elected candidate
remains the leader until Ctrl-C.

Examples:
  synod elect scheduler 10.0.0.7:8080
  synod elect scheduler --listen`,
    )
    .action(async (name: string, proposal: string | undefined, options: ElectOptions) =>
      done(await (await import('./turn-commands.ts')).elect(name, proposal, options)),
    )
}
