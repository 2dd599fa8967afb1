import type { Command } from 'commander'
import { addCommand, type Done } from '../terminal/add-command.ts'
import { integerIn } from '../config/options.ts'
import { addAttack } from './chain/attack-program.ts'
import { addDev } from './chain/dev-program.ts'
import { addVerify } from './chain/verify-program.ts'
import type { CheckOptions } from './check/check-history.ts'
import { addExercise } from './exercise/program.ts'
import { exploreSettings, type ExploreOptions } from './explore/settings.ts'
import { defaultPort } from './play/default-port.ts'
import type { PlayOptions } from './play/play.ts'
import { simulateHelp, simulateSettings, type SimulateOptions } from './simulate/settings.ts'

/**
 * Declares the commands for studying protocols: `simulate`, `play`, `explore`, `exercise`, `check` and `chain`.
 *
 * Each command imports its code only when it runs, so that the program starts quickly. It passes its exit code to
 * `done`. In the flags below, `fallback` is the default value, and `environment: false` means that the flag cannot be
 * set through an environment variable.
 */
export function addStudyCommands(program: Command, done: Done): void {
  addSimulate(program, done)
  addPlay(program, done)
  addExplore(program, done)
  addExercise(program, done)
  addCheck(program, done)
  addChain(program, done)
}

/**
 * Completes the declarations of `explore` and `simulate` with what depends on the list of built-in protocols. Getting
 * that list loads every protocol, which is slow. So each part is added only if the command in `argv` needs it.
 */
export async function addRegisteredProtocols(program: Command, argv: readonly string[]): Promise<void> {
  // `argv` is `node synod COMMAND …` or `node synod help COMMAND`.
  const invoked = argv[2] === 'help' ? argv[3] : argv[2]

  for (const command of program.commands) {
    // `explore` has flags for each model. Shell completion must know them too.
    if (command.name() === 'explore' && (invoked === 'explore' || invoked === 'completion')) {
      const { addModels } = await import('./explore/help.ts')
      addModels(command, argv)
    }

    // The help of `simulate` lists the protocols in the description of its only argument.
    if (command.name() === 'simulate' && invoked === 'simulate') {
      const { protocols } = await import('./simulate/protocols.ts')
      const names = protocols.map(({ name }) => name)
      for (const argument of command.registeredArguments)
        argument.description = `One of ${names.join(', ')}, or a file with your own protocol (default: raft)`
    }
  }
}

function addSimulate(program: Command, done: Done): void {
  const description = 'Test a protocol under simulated faults, or replay a failed run.'

  addCommand(program, 'simulate', description, simulateSettings)
    .argument('[protocol]')
    .addHelpText('after', simulateHelp)
    .action(async (protocol: string | undefined, options: SimulateOptions) => {
      const { simulate } = await import('./simulate/command.ts')
      done(await simulate(protocol, options))
    })
}

function addPlay(program: Command, done: Done): void {
  addCommand(program, 'play', 'Open the playground, to run and break protocols in a browser.', [
    {
      flag: '--port',
      argument: 'number',
      parse: integerIn(0, 65_535),
      description: `Port to listen on at 127.0.0.1; 0 picks a free port (default: ${defaultPort}, or a free port if it is in use)`,
      environment: false,
    },
    {
      flag: '--open',
      description: 'Open the page in a browser (default: only when run in a terminal)',
      environment: false,
    },
    {
      flag: '--protocol',
      argument: 'file',
      description: 'Run the replay file again with this module of your own protocol, instead of showing its recording',
      environment: false,
    },
  ])
    .argument('[artefact]', 'A lesson, chapter or protocol, or a replay file from `synod simulate` or `synod explore`')
    .addHelpText(
      'after',
      `
Examples:
  synod play
  synod play raft
  synod play figure-8
  synod play synod-paxos-7.json --no-open
  synod play synod-paxos-7.json --protocol ./paxos.ts`,
    )
    .action(async (artefact: string | undefined, options: PlayOptions) => {
      const { play } = await import('./play/play.ts')
      done(await play(artefact, options))
    })
}

function addExplore(program: Command, done: Done): void {
  addCommand(program, 'explore', 'Model-check a protocol, or replay a counterexample.', exploreSettings)
    .argument('[model]', 'Model to check, or a file with your own protocol; omit it to list the models')
    .action(async (model: string | undefined, options: ExploreOptions) => {
      const { explore } = await import('./explore/command.ts')
      done(await explore(model, options))
    })
}

function addCheck(program: Command, done: Done): void {
  addCommand(program, 'check', 'Check whether a recorded history is linearizable.', [
    {
      flag: '--model',
      argument: 'name',
      description: 'Use this model instead of the one named in the history',
      environment: false,
    },
    {
      flag: '--timeout',
      argument: 'seconds',
      parse: integerIn(1, 1_000_000),
      description: 'Time limit for the search',
      environment: false,
    },
    {
      flag: '--max-memory',
      argument: 'MB',
      parse: integerIn(1, 1_000_000),
      description: 'Memory limit for the search (default: 1073, or the free heap if that is less)',
      environment: false,
    },
    { flag: '--html', argument: 'file', description: 'Write an interactive timeline to this file', environment: false },
    { flag: '--json', description: 'Print one JSON object per history', environment: false },
  ])
    .argument('<file>', 'History in Synod, Porcupine or Jepsen format; - reads standard input')
    .addHelpText(
      'after',
      `
Exit codes:
  0  linearizable
  1  not linearizable
  2  no verdict: a limit was reached, or the history cannot be read

Examples:
  synod check history.jsonl
  synod check history.jsonl --html history.html
  synod check - --timeout 60 --json < history.jsonl`,
    )
    .action(async (file: string, options: CheckOptions) => {
      const { checkFile } = await import('./check/check.ts')
      done(await checkFile(file, options))
    })
}

/** Adds the blockchain commands. */
function addChain(program: Command, done: Done): void {
  // `exitOverride` makes Commander throw on a usage error, instead of ending the process.
  const chain = program.command('chain').description('Verify, attack and run blockchains.').exitOverride()
  addVerify(chain, done)
  addAttack(chain, done)
  addDev(chain, done)
}
