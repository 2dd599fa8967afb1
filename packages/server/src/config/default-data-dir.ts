import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from 'commander'
import { UsageError } from '../base/exit.ts'
import { defaultDataDirVariable, environmentName } from './options.ts'

type Environment = Readonly<Record<string, string | undefined>>

/**
 * Makes `SYNOD_DEFAULT_DATA_DIR`, which the container image sets, the default of `--data-dir`. Unlike `SYNOD_DATA_DIR`,
 * it has a lower precedence than the configuration file.
 */
export function applyDefaultDataDir(command: Command, environment: Environment): void {
  const directory = environment[defaultDataDirVariable] ?? ''
  const takesDataDir = command.options.some(({ envVar }) => envVar === environmentName('--data-dir'))
  if (directory === '' || !takesDataDir) return

  const source = command.getOptionValueSource('dataDir') ?? 'default'
  if (source === 'default') command.setOptionValueWithSource('dataDir', directory, 'default')
}

/**
 * Throws if the configuration file names a data directory without data, while the image's default directory has data.
 * The image of build d088bcb2 ignored the file's `data-dir`, and such a member must not start empty after an upgrade.
 */
export function checkAbandonedDataDir(command: Command, environment: Environment): void {
  const directory = environment[defaultDataDirVariable] ?? ''
  if (directory === '' || command.getOptionValueSource('dataDir') !== 'config') return

  const configured = String(command.getOptionValue('dataDir'))
  // A directory has a member's data if it has the file `identity`.
  if (!existsSync(join(directory, 'identity')) || existsSync(join(configured, 'identity'))) return
  throw new UsageError(
    `the configuration file sets data-dir to ${configured}, which has no data, but ${directory} has a member's data. ` +
      `Move the files, or set data-dir to ${directory}. To start without that data, give --data-dir ${configured}`,
  )
}
