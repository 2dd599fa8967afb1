import { Argument, type Command } from 'commander'
import { addCommand, type Done } from '../../terminal/add-command.ts'
import { integerIn } from '../../config/options.ts'
import type { ExerciseOptions } from './command.ts'

/**
 * Declares the command `synod exercise`. It imports its code only when it runs, and passes its exit code to `done`. In
 * the flags, `fallback` is the default value, and `environment: false` means that no environment variable sets the
 * flag.
 */
export function addExercise(program: Command, done: Done): void {
  addCommand(program, 'exercise', 'Implement Paxos or Raft yourself, and check it in stages.', [
    {
      flag: '--stage',
      argument: 'number',
      parse: integerIn(1, 100),
      description: 'Run only the checks of this stage',
      environment: false,
    },
    { flag: '--check', argument: 'name', description: 'Run only this check', environment: false },
    {
      flag: '--seeds',
      argument: 'number',
      parse: integerIn(1, 100_000),
      fallback: 30,
      description: 'Number of random runs in each stage',
      environment: false,
    },
  ])
    .addArgument(new Argument('<exercise>', 'Protocol to implement').choices(['paxos', 'raft']))
    .argument('[file]', 'Your solution; a skeleton is written if it does not exist (default: paxos.mts or raft.mts)')
    .addHelpText(
      'after',
      `
Exit codes:
  0  the skeleton was written, or all checks passed
  1  a check failed
  2  the file cannot be loaded or written

Examples:
  synod exercise paxos
  synod exercise raft my-raft.mts
  synod exercise raft --check figure-8`,
    )
    .action(async (name: 'paxos' | 'raft', file: string | undefined, options: ExerciseOptions) => {
      const { runExercise } = await import('./command.ts')
      done(await runExercise(name, file ?? `${name}.mts`, options))
    })
}
