import { Argument, Command, CommanderError } from 'commander'
import { addCommand } from '../terminal/add-command.ts'
import type { Done } from '../terminal/add-command.ts'
import { addAuthCommands } from './auth/auth-program.ts'
import { addCertificates } from './auth/certificates-program.ts'
import { addClusterCommands } from './cluster/cluster-program.ts'
import { completionFor, shellNames } from './completion.ts'
import type { Shell } from './completion.ts'
import { addHealthcheck } from './healthcheck/healthcheck-program.ts'
import { addKubernetes } from './kubernetes/kubernetes-program.ts'
import { addKvCommands } from './kv/kv-program.ts'
import { addLeaseCommands } from './lease/lease-program.ts'
import { protectSqlComment } from './replicate/data-program.ts'
import { printableLines, printError, printLine } from '../terminal/output.ts'
import { addEtcd, withEtcdCommand } from './start/etcd-program.ts'
import { applyDefaultDataDir } from '../config/default-data-dir.ts'
import { CommandError, exitCodes } from '../base/exit.ts'
import { checkEnvironment, coversEnvironment, refuseSecretVariables } from '../config/environment.ts'
import { exitCodeOf, expandBooleanFlags } from '../config/options.ts'
import { synodCommit, synodVersion } from '../base/version.ts'
import { addDoctor } from './doctor/program.ts'
import { addAudit } from './audit/audit-program.ts'
import { addRegisteredProtocols, addStudyCommands } from '../study/program.ts'
import { addDevCluster } from './dev/dev-program.ts'
import { checkVariablesMeantForEtcd, etcdSettingsHook, memberSettingsHook, type Environment } from './settings-hooks.ts'
import { addStart } from './start/start-program.ts'

/**
 * The `synod` command line, as called by main.ts. Runs the command in `processArgv`, which has the form of
 * `process.argv` (so index 2 is the command's name), and returns the exit code. A failure that the user can fix is
 * printed as one message on standard error, without a stack trace.
 *
 * Each group of commands has a `*-program.ts` file that declares its flags and help. The code that runs a command is
 * imported only when it is needed, which keeps the start fast. A command reports its exit code through `done`.
 */
export async function run(processArgv: readonly string[], environment: Environment): Promise<number> {
  // If this program was started under the name `etcd`, it runs as `synod etcd`.
  const argv = withEtcdCommand(processArgv)
  let exitCode: number = exitCodes.ok
  const program = smallestProgramFor(argv, environment, (code) => {
    exitCode = code
  })
  // `simulate` and `explore` get some of their arguments from the protocols, which are loaded only if needed.
  await addRegisteredProtocols(program, argv)

  try {
    // Check the SYNOD_* variables against the settings that the commands declare.
    checkEnvironment(environment, program)
    if (argv[2] === 'start') refuseSecretVariables(environment)
    await program.parseAsync(expandBooleanFlags(protectSqlComment(argv), program))
    return exitCode
  } catch (error) {
    // commander has printed the error already.
    if (error instanceof CommanderError) {
      const hint = unknownOptionHints[argv[2] ?? '']
      if (error.code === 'commander.unknownOption' && hint !== undefined) printError(hint)
      return exitCodeOf(error.exitCode)
    }
    if (!(error instanceof CommandError)) throw error

    printError(`synod: ${error.message}`)
    return error.exitCode
  }
}

const keyHint = 'A key that begins with - goes after --, as in: synod'

/** Hints by command, for an argument that begins with `-` but is not a flag. */
const unknownOptionHints: Readonly<Record<string, string>> = {
  get: `${keyHint} get -- -key`,
  del: `${keyHint} del -- -key`,
  watch: `${keyHint} watch -- -key. So does a command with flags: synod watch key -- ls -l`,
  put: `${keyHint} put -- -key value. So does such a value.`,
  lock: 'A command with flags goes after --, as in: synod lock name -- ls -l',
}

const examples = `
Examples:
  synod cluster dev       # three members on this machine, data in ./synod-data
  synod start             # one member on 127.0.0.1:2379
  synod put greeting hello
  synod get greeting
  synod lock backup -- ./backup.sh
  synod status --cluster
  synod simulate          # test Raft under simulated faults
  synod member add --help # options and examples for one command

Exit codes:
  0    Success
  1    Failure. A write was not applied.
  2    Invalid command line, environment or input
  3    No response. A write may have been applied, or may still be.
  4    The key does not exist (get)
  130  Interrupted (lock and elect: only while waiting)
lock exits with the exit code of its command.

Many options can be set with SYNOD_<OPTION> environment variables, which each
command's help lists. Flags override them.
A key that begins with - goes after --, as in: synod get -- -key`

/**
 * Defining all commands would take a fifth of the time of `synod get`. So this first tries a small program, with only
 * `start` or only the commands on keys. It falls back to the full program in two cases:
 *
 * - The small program lacks the command.
 * - The environment has a SYNOD_* variable that the small program does not know. Only the full program can tell whether
 *   that variable is valid.
 */
function smallestProgramFor(argv: readonly string[], environment: Environment, done: Done): Command {
  const program = emptyProgram(environment)
  if (argv[2] === 'start') addStart(program, environment, done)
  else addKvCommands(program, done, argumentsAfterDashes(argv))

  const hasCommand = program.commands.some((command) => command.name() === argv[2])
  if (hasCommand && coversEnvironment(environment, program)) return program
  return createProgram(argv, environment, done)
}

function argumentsAfterDashes(argv: readonly string[]): string[] {
  return argv.includes('--') ? argv.slice(argv.indexOf('--') + 1) : []
}

function emptyProgram(environment: Environment): Command {
  const program = new Command('synod')
    .description('An etcd-compatible key-value store, with tools to study consensus protocols.')
    .version(synodVersion(), '-V, --version', 'Print the version')
    .helpOption('-h, --help', 'Show this help')
    .exitOverride()
    .configureOutput({ outputError: (text, write) => write(printableLines(text)) })
    .configureHelp({
      minWidthToWrap: 30,
      // Lists show only each command's name and first sentence, so that most entries fit on one line.
      subcommandTerm: (command) => command.name(),
      subcommandDescription: (command) => command.description().replace(/\. .*/, '.'),
    })
    .addHelpText('after', examples)

  program.hook('preAction', (_, command) => applyDefaultDataDir(command, environment))
  program.hook('preAction', (_, command) => checkVariablesMeantForEtcd(command, environment))
  return program
}

/** Defines all commands. The reference pages are generated from the result. */
export function createProgram(argv: readonly string[], environment: Environment, done: Done): Command {
  const program = emptyProgram(environment)
  program.commandsGroup('Run a server:')
  addStart(program, environment, done)
  addEtcd(program, environment, etcdSettingsHook(), done)
  addDevCluster(program, environment, done)
  addKubernetes(program, done)
  addHealthcheck(program, done)

  program.commandsGroup('Read and write keys:')
  addKvCommands(program, done, argumentsAfterDashes(argv))

  program.commandsGroup('Leases, locks and elections:')
  addLeaseCommands(program, done)

  program.commandsGroup('Operate a cluster:')
  addClusterCommands(program, done)
  const doctorDescription = 'Diagnose this machine, a data directory and a cluster. Says how to fix each problem.'
  addDoctor(
    addCommand(program, 'doctor', doctorDescription, []),
    memberSettingsHook(environment),
    async (options, checkGroups) => {
      const { doctor } = await import('./doctor/command.ts')
      // With --etcd, the doctor also reads an etcd member's settings, as `synod etcd` would.
      done(await doctor(options, checkGroups, etcdSettingsHook()))
    },
  )

  program.commandsGroup('Security:')
  addAuthCommands(program, done)
  addCertificates(program, done)
  addAudit(program, done)

  program.commandsGroup('Study and test protocols:')
  addStudyCommands(program, done)

  program.commandsGroup('Other commands:').helpCommand('help [command]', 'Show help for a command.')
  addCompletion(program, done)
  addCommand(program, 'version', 'Print the version and the commit.', [])
    .addHelpText('after', '\nExample:\n  synod version')
    .action(() => {
      printLine(synodVersion())
      printLine(`commit ${synodCommit}`)
      done(exitCodes.ok)
    })
  return program
}

function addCompletion(program: Command, done: Done): void {
  addCommand(program, 'completion', 'Print a shell completion script.', [])
    .addArgument(new Argument('<shell>').choices(shellNames))
    .addHelpText(
      'after',
      `
Add the line for your shell to its startup file.

Examples:
  source <(synod completion bash)       # ~/.bashrc
  source <(synod completion zsh)        # ~/.zshrc, after compinit
  synod completion fish | source        # ~/.config/fish/config.fish`,
    )
    .action((shell: Shell) => {
      printLine(completionFor(shell, program))
      done(exitCodes.ok)
    })
}
