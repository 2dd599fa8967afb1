import type { Command } from 'commander'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import { integerIn } from '../../config/options.ts'
import type { ChainDevOptions } from './dev/dev.ts'
import { chainEngineNames } from './dev/engine-names.ts'

/**
 * Declares the command `synod chain dev`. It imports its code only when it runs, and passes its exit code to `done`. In
 * the flags, `fallback` is the default value, and `environment: false` means that no environment variable sets the
 * flag.
 */
export function addDev(chain: Command, done: Done): void {
  addCommand(chain, 'dev', 'Run a blockchain with four nodes in this terminal.', [
    {
      flag: '--engine',
      argument: 'protocol',
      choices: chainEngineNames,
      fallback: 'proof-of-work',
      description: 'Consensus protocol',
      environment: false,
    },
    {
      flag: '--data-dir',
      argument: 'directory',
      fallback: 'synod-chain',
      description: "Directory for the nodes' data",
      environment: false,
    },
    {
      flag: '--base-port',
      argument: 'port',
      fallback: 2479,
      // The fourth node needs the port three above this one.
      parse: integerIn(1, 65_532),
      description: 'Port of the first node; the others use the next ones',
      environment: false,
    },
    {
      flag: '--block-interval',
      argument: 'ms',
      parse: integerIn(50, 3_600_000),
      description: 'Average time between blocks, fixed when the chain is created (default: 2000)',
      environment: false,
    },
  ])
    .addHelpText(
      'after',
      `
Commands are read from standard input; type help to list them. The nodes stop on
quit or at the end of the input, and resume the same chain at the next start.
Up to four more nodes can join. All listen on loopback only. This is play money:
anyone can derive the keys from the account names.

Examples:
  synod chain dev --engine proof-of-stake
  synod chain dev < double-spend.txt`,
    )
    .action(async (options: ChainDevOptions) => {
      const { chainDev } = await import('./dev/dev.ts')
      done(await chainDev(options))
    })
}
