import type { Command } from 'commander'
import { addCommand, type Done } from '../terminal/add-command.ts'
import { integerIn } from '../config/options.ts'
import { addAttack } from './chain/attack-program.ts'
import { addDev } from './chain/dev-program.ts'
import { addVerify } from './chain/verify-program.ts'
import type { CheckOptions } from './check/check.ts'
import { addExercise } from './exercise/program.ts'
import { exploreSettings, type ExploreOptions } from './explore/settings.ts'
import type { PlayOptions } from './play/play.ts'
import { simulateHelp, simulateSettings, type SimulateOptions } from './simulate/settings.ts'

/**
 * Adds the commands that test protocols and histories to the command line. Their code is loaded only when they run, and
 * `done` receives the exit code. `environment: false` means that a flag has no environment variable.
 */
export function addLab(program: Command, done: Done): void {
  addSimulate(program, done)
  addPlay(program, done)
  addExplore(program, done)
  addExercise(program, done)
  addCheck(program, done)
  addChain(program, done)
}

/**
 * Adds the parts of the command line that come from the registry of protocols: the names that `simulate` accepts, and
 * the flags of `explore`. Loading all protocols takes time, so this does nothing unless `argv` needs those parts.
 */
export async function addRegisteredProtocols(program: Command, argv: readonly string[]): Promise<void> {
  // `argv` is `node synod COMMAND …` or `node synod help COMMAND`.
  const invoked = argv[2] === 'help' ? argv[3] : argv[2]

  for (const command of program.commands) {
    if (command.name() === 'explore' && (invoked === 'explore' || invoked === 'completion')) {
      const { addModels } = await import('./explore/help.ts')
      addModels(command, argv)
    }

    if (command.name() === 'simulate' && invoked === 'simulate') {
      const { protocols } = await import('./simulate/protocols.ts')
      const names = protocols.map(({ name }) => name)
      for (const argument of command.registeredArguments)
        argument.description = `One of ${names.join(', ')}, server, or a file with your own protocol (default: raft)`
    }
  }
}

function addSimulate(program: Command, done: Done): void {
  addCommand(program, 'simulate', 'Test a protocol under simulated faults, or replay a failed run.', simulateSettings)
    .argument('[protocol]')
    .addHelpText('after', simulateHelp)
    .action(async (protocol: string | undefined, options: SimulateOptions) =>
      done(await (await import('./simulate/command.ts')).simulate(protocol, options)),
    )
}

function addPlay(program: Command, done: Done): void {
  addCommand(program, 'play', 'Open the playground, to run and break protocols in a browser.', [
    {
      flag: '--port',
      argument: 'number',
      parse: integerIn(0, 65_535),
      fallback: 0,
      description: 'Port to listen on at 127.0.0.1; 0 picks a free port',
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
      '\nExamples:\n  synod play\n  synod play raft\n  synod play figure-8\n  synod play synod-paxos-7.json --no-open\n  synod play synod-paxos-7.json --protocol ./paxos.ts',
    )
    .action(async (artefact: string | undefined, options: PlayOptions) =>
      done(await (await import('./play/play.ts')).play(artefact, options)),
    )
}

function addExplore(program: Command, done: Done): void {
  addCommand(program, 'explore', 'Model-check a protocol, or replay a counterexample.', exploreSettings)
    .argument('[model]', 'Model to check, or a file with your own protocol; omit it to list the models')
    .action(async (model: string | undefined, options: ExploreOptions) =>
      done(await (await import('./explore/command.ts')).explore(model, options)),
    )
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
    .action(async (file: string, options: CheckOptions) =>
      done(await (await import('./check/check.ts')).checkFile(file, options)),
    )
}

/** Adds the blockchain commands. */
function addChain(program: Command, done: Done): void {
  const chain = program.command('chain').description('Verify, attack and run blockchains.').exitOverride()
  addVerify(chain, done)
  addAttack(chain, done)
  addDev(chain, done)
}
