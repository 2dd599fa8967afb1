import type { Command } from 'commander'
import type { Setting } from '../../config/options.ts'
import { addCommand, type Done } from '../../terminal/add-command.ts'
import type { AdminOptions } from './admin-session.ts'
import type * as Commands from './replicate-commands.ts'
import type * as TimerCommands from './timer-commands.ts'

const loadTimerCommands = async (): Promise<typeof TimerCommands> => import('./timer-commands.ts')
const loadCommands = async (): Promise<typeof Commands> => import('./replicate-commands.ts')

const settings: readonly Setting[] = [
  {
    flag: '--endpoints',
    argument: 'addresses',
    required: true,
    description: 'Comma-separated client addresses of members, from the option `clients` of replicate()',
  },
  {
    flag: '--dial-timeout',
    argument: 'time',
    fallback: '5s',
    description: 'How long a member may stay silent, such as 500ms or 10s',
  },
  { flag: '--cacert', argument: 'file', description: 'CA certificate (PEM), if the members use TLS' },
  { flag: '--cert', argument: 'file', description: "A member's certificate. A client's certificate is refused" },
  { flag: '--key', argument: 'file', description: 'Private key for --cert' },
  { flag: '--json', description: 'Print JSON' },
]

const memberAddSettings: readonly Setting[] = [
  { flag: '--non-voting', description: 'Add a member that does not vote until it is promoted', environment: false },
  {
    flag: '--public-key',
    argument: 'file',
    description: "With PBFT: the new member's Ed25519 public key (PEM)",
    environment: false,
  },
]

const consentHelp = 'With PBFT, the request goes to every endpoint, and a quorum of the members\nmust receive it.'
const unknownTimerHelp = 'The exit code is 1 if a name is not found. The other timers are still changed.'

/** Adds the commands for the cluster of a program that calls `replicate()`. */
export function addReplicateCommands(program: Command, done: Done): void {
  const group = program
    .command('replicate')
    .description('Operate the cluster of a program that uses replicate().')
    .exitOverride()
  // The first word of `example` is the subcommand's name.
  const subcommand = (example: string, description: string, help: string, more: readonly Setting[] = []): Command =>
    addCommand(group, example.replace(/ .*/, ''), description, [...more, ...settings]).addHelpText(
      'after',
      `\n${help}\n\nExample:\n  synod replicate ${example} --endpoints 127.0.0.1:7101`,
    )

  subcommand(
    'status',
    'Show the members, their health and the state of an upgrade.',
    'The first endpoint that is ready reports on all members. The exit code is 1 if\nnone is ready.',
  ).action(async (options: AdminOptions) => done(await (await loadCommands()).status(options)))

  subcommand('add d 127.0.0.1:7004', 'Add a member. Then start it with `join: true`.', consentHelp, memberAddSettings)
    .argument('<name>')
    .argument('<address>', 'Its address in the option `members`, as host:port')
    .action(async (name: string, address: string, options: Commands.AddOptions) =>
      done(await (await loadCommands()).add(name, address, options)),
    )

  subcommand('promote d', 'Make a non-voting member a voter.', consentHelp)
    .argument('<name>')
    .action(async (name: string, options: AdminOptions) => done(await (await loadCommands()).promote(name, options)))

  subcommand('remove d', 'Remove a member. It stops, and cannot rejoin with its data.', consentHelp)
    .argument('<name>')
    .action(async (name: string, options: AdminOptions) => done(await (await loadCommands()).remove(name, options)))

  subcommand(
    'backup bank.backup',
    'Save a backup on this machine.',
    'The backup has every command that was acknowledged before it began. The file is\nreplaced only once the backup is verified. Restore it with restoreFromBackup().',
  )
    .argument('<file>')
    .action(async (file: string, options: AdminOptions) => done(await (await loadCommands()).backup(file, options)))

  subcommand(
    'finalize',
    'Finalize a Synod upgrade that `holdUpgrade` has kept reversible. This cannot be undone.',
    consentHelp,
  ).action(async (options: AdminOptions) => done(await (await loadCommands()).finalize(options)))

  subcommand(
    'timers',
    'List the timers that have failed, or wait for a missing command.',
    'It shows the oldest 1,000 of each kind.',
  ).action(async (options: AdminOptions) => done(await (await loadTimerCommands()).list(options)))

  subcommand('retry-timers hold:7A', 'Make failed timers due again.', unknownTimerHelp)
    .argument('<names...>')
    .action(async (names: string[], options: AdminOptions) =>
      done(await (await loadTimerCommands()).change('retryTimers', names, options)),
    )

  subcommand('drop-timers hold:7A', 'Delete failed or waiting timers.', unknownTimerHelp)
    .argument('<names...>')
    .action(async (names: string[], options: AdminOptions) =>
      done(await (await loadTimerCommands()).change('dropTimers', names, options)),
    )
}
