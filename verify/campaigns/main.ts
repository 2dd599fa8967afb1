import { Argument, Command, CommanderError } from 'commander'
import { CommandError } from '../../packages/server/src/base/exit.ts'
import { addSettings, exitCodeOf } from '../../packages/server/src/config/options.ts'
import { resolveSeedShare, seedRangeOf } from '../../packages/server/src/study/simulate/seed-range.ts'
import { simulateSettings, type SimulateOptions } from '../../packages/server/src/study/simulate/settings.ts'
import { threadCountOf } from '../../packages/server/src/study/simulate/worker-threads.ts'
import { simulateSystem } from './system-command.ts'
import { systems, type System } from './systems.ts'

// The command line of `npm run campaign`. It has the flags of `synod simulate`, except those that name files.

const settings = simulateSettings.filter(({ argument }) => argument !== 'file')

const help = `
Each seed generates one run, with its own requests and faults. Without --seed,
--seeds or --hours, 100 seeds run. To repeat a failed run, pass its seed.

Exit codes:
  0    no violation
  1    an invariant was violated
  2    invalid arguments
  130  interrupted

Examples:
  npm run campaign -- server --hours 1
  npm run campaign -- libsql --seed 17   # one run, in detail`

async function run(system: System, flags: SimulateOptions): Promise<void> {
  const options = resolveSeedShare(flags)
  const seedRange = seedRangeOf(system, options)

  process.exitCode = await simulateSystem(system, options, seedRange, {
    jobs: threadCountOf(options, seedRange),
    program: new URL('./worker.ts', import.meta.url),
    hangsAfter: 60_000,
  })
}

const command = addSettings(new Command('npm run campaign --'), settings)
  .description('Test the server or the library under simulated faults.')
  .addArgument(new Argument('<name>', 'The campaign to run').choices(systems))
  .addHelpText('after', help)
  .exitOverride()
  .action(run)

try {
  await command.parseAsync()
} catch (error) {
  if (error instanceof CommanderError) {
    // commander has printed the message already.
    process.exitCode = exitCodeOf(error.exitCode)
  } else if (error instanceof CommandError) {
    console.error(`error: ${error.message}`)
    process.exitCode = error.exitCode
  } else {
    throw error
  }
}
