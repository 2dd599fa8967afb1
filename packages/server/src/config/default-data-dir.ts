import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from 'commander'
import { UsageError } from '../base/exit.ts'
import { defaultDataDirVariable, environmentName } from './options.ts'

type Environment = Readonly<Record<string, string | undefined>>

/** Applies the container image's default. Unlike `SYNOD_DATA_DIR`, it yields to a configuration file. */
export function applyDefaultDataDir(command: Command, environment: Environment): void {
  const directory = environment[defaultDataDirVariable] ?? ''
  const takesDataDir = command.options.some(({ envVar }) => envVar === environmentName('--data-dir'))
  if (directory === '' || !takesDataDir) return

  const source = command.getOptionValueSource('dataDir') ?? 'default'
  if (source === 'default') command.setOptionValueWithSource('dataDir', directory, 'default')
}

/** The image of build d088bcb2 ignored the file's `data-dir`. Such a member must not start empty after an upgrade. */
export function checkAbandonedDataDir(command: Command, environment: Environment): void {
  const directory = environment[defaultDataDirVariable] ?? ''
  if (directory === '' || command.getOptionValueSource('dataDir') !== 'config') return

  const configured = String(command.getOptionValue('dataDir'))
  if (!existsSync(join(directory, 'identity')) || existsSync(join(configured, 'identity'))) return
  throw new UsageError(
    `the configuration file sets data-dir to ${configured}, which has no data, but ${directory} has a member's data. ` +
      `Move the files, or set data-dir to ${directory}. To start without that data, give --data-dir ${configured}`,
  )
}
