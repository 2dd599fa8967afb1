import type { Command } from 'commander'
import type { Setting } from '../../config/options.ts'
import { addCommand, type Done } from '../../terminal/add-command.ts'
import type { AdminOptions } from './admin-session.ts'
import { addArchiveCommands } from './archive-program.ts'
import { addBuildCommand } from './build-program.ts'
import { addDataCommands, withOneTarget, withUrlSettings } from './data-program.ts'
import { addRecoveryCommands } from './recovery-program.ts'
import type * as Commands from './replicate-commands.ts'
import { addServeCommand } from './serve-program.ts'
import type * as StatusCommands from './status-commands.ts'
import type * as TimerCommands from './timer-commands.ts'

// The commands' code is loaded only when one of them runs.
const loadTimerCommands = async (): Promise<typeof TimerCommands> => import('./timer-commands.ts')
const loadStatusCommands = async (): Promise<typeof StatusCommands> => import('./status-commands.ts')
const loadCommands = async (): Promise<typeof Commands> => import('./replicate-commands.ts')

const commonSettings: readonly Setting[] = [
  {
    flag: '--endpoints',
    argument: 'addresses',
    required: true,
    description:
      'Comma-separated client addresses of members, from --clients-listen of `serve`, or the option `clients` of synod/libsql or replicate()',
  },
  {
    flag: '--dial-timeout',
    argument: 'time',
    fallback: '5s',
    description: 'How long a member may stay silent, such as 500ms or 10s',
  },
  {
    flag: '--secret-file',
    argument: 'file',
    description: "File with the members' `secret`, if they have one. Or set SYNOD_SECRET to the secret itself",
  },
  { flag: '--secret', argument: 'secret', description: 'Always refused', environment: false, hidden: true },
  { flag: '--cacert', argument: 'file', description: 'CA certificate (PEM), if the members have certificates' },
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

const pbftHelp = 'With PBFT, the request goes to every endpoint, and a quorum of the members\nmust receive it.'
const unknownTimerHelp = 'The exit code is 1 if a name is not found. The other timers are still changed.'

/** Adds the commands for a cluster of `synod/libsql` or `replicate()`. Each passes its exit code to `done`. */
export function addReplicateCommands(program: Command, done: Done): void {
  const group = program
    .command('replicate')
    .description('Operate the cluster of a program that uses synod/libsql or replicate().')
    .exitOverride()
  addServeCommand(group, done)
  addStatusCommands(group, done)
  addClusterCommands(group, done)
  addDataCommands(group, commonSettings, done)
  addRecoveryCommands(group, commonSettings, done)
  addArchiveCommands(group, commonSettings, done)
  addTimerCommands(group, done)
  addBuildCommand(group, done)
}

interface Subcommand {
  readonly name: string
  readonly description: string
  /** The text after the list of flags in `--help`. */
  readonly help: string
  /** The arguments for the example in `--help`. */
  readonly exampleArguments?: readonly string[]
  /** The flags that it has besides `commonSettings`. */
  readonly ownSettings?: readonly Setting[]
  /** Whether `--url` may take the place of `--endpoints`. */
  readonly takesUrl?: boolean
}

function addSubcommand(group: Command, subcommand: Subcommand): Command {
  const { name, description, help, exampleArguments = [], ownSettings = [], takesUrl = false } = subcommand
  const common = takesUrl ? withUrlSettings(commonSettings) : commonSettings
  const example = [name, ...exampleArguments].join(' ')
  return addCommand(group, name, description, [...ownSettings, ...common]).addHelpText(
    'after',
    `\n${help}\n\nExample:\n  synod replicate ${example} --endpoints 127.0.0.1:7101`,
  )
}

function addStatusCommands(group: Command, done: Done): void {
  addSubcommand(group, {
    name: 'status',
    description: 'Show the members, their health, their running statements and the state of an upgrade.',
    help: 'The first endpoint that is ready reports on all members. The exit code is 1 if\nnone is ready. --url needs a token that may write.',
    takesUrl: true,
  }).action(async (options: StatusCommands.StatusOptions, command: Command) =>
    done(await (await loadStatusCommands()).status(withOneTarget(options, command))),
  )

  addSubcommand(group, {
    name: 'stop-statement',
    description: 'Stop a query, a write or a transaction that `status` shows, on any member.',
    help: 'It changes nothing, and its caller gets SQLITE_BUSY. The exit code is 4 if it\nhas already ended, and 3 if its member does not respond.',
    exampleArguments: ['b:3f9a0c12'],
    takesUrl: true,
  })
    .argument('<id>')
    .action(async (id: string, options: StatusCommands.StatusOptions, command: Command) =>
      done(await (await loadStatusCommands()).stopStatement(id, withOneTarget(options, command))),
    )
}

function addClusterCommands(group: Command, done: Done): void {
  addSubcommand(group, {
    name: 'add',
    description: "Add a member. Then start it with `join: true` or `join: 'auto'`.",
    help: pbftHelp,
    exampleArguments: ['d', '127.0.0.1:7004'],
    ownSettings: memberAddSettings,
  })
    .argument('<name>')
    .argument('<address>', 'Its address in the option `members`, as host:port')
    .action(async (name: string, address: string, options: Commands.AddOptions) =>
      done(await (await loadCommands()).add(name, address, options)),
    )

  addSubcommand(group, {
    name: 'promote',
    description: 'Make a non-voting member a voter.',
    help: pbftHelp,
    exampleArguments: ['d'],
  })
    .argument('<name>')
    .action(async (name: string, options: AdminOptions) => done(await (await loadCommands()).promote(name, options)))

  addSubcommand(group, {
    name: 'remove',
    description: 'Remove a member. It stops, and cannot rejoin with its data.',
    help: pbftHelp,
    exampleArguments: ['d'],
  })
    .argument('<name>')
    .action(async (name: string, options: AdminOptions) => done(await (await loadCommands()).remove(name, options)))

  addSubcommand(group, {
    name: 'finalize',
    description: 'Finalize a Synod upgrade that `holdUpgrade` has kept reversible. This cannot be undone.',
    help: pbftHelp,
  }).action(async (options: AdminOptions) => done(await (await loadCommands()).finalize(options)))
}

/** A timer runs one of the application's commands at a given time. These subcommands handle those that could not. */
function addTimerCommands(group: Command, done: Done): void {
  addSubcommand(group, {
    name: 'timers',
    description: 'List the timers that have failed, or wait for a missing command.',
    help: 'It shows the oldest 1,000 of each kind. Only replicate() has timers.',
  }).action(async (options: AdminOptions) => done(await (await loadTimerCommands()).list(options)))

  addSubcommand(group, {
    name: 'retry-timers',
    description: 'Make failed timers due again.',
    help: unknownTimerHelp,
    exampleArguments: ['hold:7A'],
  })
    .argument('<names...>')
    .action(async (names: string[], options: AdminOptions) =>
      done(await (await loadTimerCommands()).change('retryTimers', names, options)),
    )

  addSubcommand(group, {
    name: 'drop-timers',
    description: 'Delete failed or waiting timers.',
    help: unknownTimerHelp,
    exampleArguments: ['hold:7A'],
  })
    .argument('<names...>')
    .action(async (names: string[], options: AdminOptions) =>
      done(await (await loadTimerCommands()).change('dropTimers', names, options)),
    )
}
