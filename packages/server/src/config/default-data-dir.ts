import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from 'commander'
import { UsageError } from '../base/exit.ts'
import { defaultDataDirVariable } from './environment.ts'
import { environmentName } from './options.ts'

type Environment = Readonly<Record<string, string | undefined>>

/**
 * Makes `SYNOD_DEFAULT_DATA_DIR`, which the container image sets, the default of `--data-dir`. Unlike `SYNOD_DATA_DIR`,
 * it has a lower precedence than the configuration file.
 */
export function applyDefaultDataDir(command: Command, environment: Environment): void {
  const directory = environment[defaultDataDirVariable] ?? ''
  const takesDataDir = command.options.some(({ envVar }) => envVar === environmentName('--data-dir'))
  if (directory === '' || !takesDataDir) return

  // commander records where each option's value came from. Leave a value from a flag, variable or file as it is.
  const source = command.getOptionValueSource('dataDir') ?? 'default'
  if (source === 'default') command.setOptionValueWithSource('dataDir', directory, 'default')
}

/**
 * Keeps a member from starting empty after an upgrade of its container image. One released image (build d088bcb2)
 * ignored `data-dir` in the configuration file, and put the data in the image's default directory. Newer images obey
 * the file. So this throws if the directory that the file names has no data, while the default directory has some.
 */
export function checkAbandonedDataDir(command: Command, environment: Environment): void {
  const directory = environment[defaultDataDirVariable] ?? ''
  if (directory === '' || command.getOptionValueSource('dataDir') !== 'config') return

  const configured = String(command.getOptionValue('dataDir'))
  if (!hasMemberData(directory) || hasMemberData(configured)) return
  throw new UsageError(
    `the configuration file sets data-dir to ${configured}, which has no data, but ${directory} has a member's data. ` +
      `Move the files, or set data-dir to ${directory}. To start without that data, give --data-dir ${configured}`,
  )
}

/** Every member writes the file `identity` into its data directory. */
function hasMemberData(directory: string): boolean {
  return existsSync(join(directory, 'identity'))
}
