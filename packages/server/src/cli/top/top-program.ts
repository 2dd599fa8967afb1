import type { Command } from 'commander'
import { integerIn } from '../../config/options.ts'
import type { Setting } from '../../config/options.ts'
import { addCommand } from '../../terminal/add-command.ts'
import type { Done } from '../../terminal/add-command.ts'
import { clientSettings, clusterSetting } from '../client-settings.ts'
import type { TopOptions } from './top-command.ts'

/** The flags of `synod top`. `fallback` is a flag's default, and no environment variable sets any of them. */
const settings: readonly Setting[] = [
  {
    flag: '--sort',
    argument: 'column',
    choices: ['requests', 'bytes', 'time', 'watches', 'errors'],
    description: 'Sort by this column. By default, a row ranks by its largest share of any total',
    environment: false,
  },
  {
    flag: '--limit',
    argument: 'rows',
    parse: integerIn(1, 20),
    fallback: 5,
    description: 'Rows in each table',
    environment: false,
  },
  {
    flag: '--seconds',
    argument: 'count',
    parse: integerIn(1, 60),
    fallback: 10,
    description: 'Report at least this many of the last seconds',
    environment: false,
  },
]

const help = `
TIME/S is the sum of the response times per second. Above 100 requests per
second and method, the rates are estimated from a sample. Needs the root role.
Exits with 1 if a member does not report its load.

Examples:
  synod top --cluster
  synod top --cluster --sort bytes --seconds 60`

/** Adds `synod top`. Its code is loaded only when it runs. */
export function addTop(program: Command, done: Done): void {
  addCommand(program, 'top', 'Show the clients, users, methods and key prefixes that cause the most load.', [
    ...settings,
    clusterSetting,
    ...clientSettings,
  ])
    .addHelpText('after', help)
    .action(async (options: TopOptions) => {
      const { top } = await import('./top-command.ts')
      done(await top(options))
    })
}
