import type { Command } from 'commander'
import { UsageError } from '../base/exit.ts'
import { readText } from '../base/input.ts'
import { errorInFile } from './setting-lines.ts'
import type { SettingLines } from './setting-lines.ts'
import { SettingsFile } from './settings-file.ts'

/**
 * Reads a YAML or JSON configuration file, and sets the options of `command` from it. The file's keys are the flag
 * names without the dashes. A key without a value sets nothing, and flags and environment variables take precedence.
 *
 * An unknown key is always an error: a member that silently starts with a default is worse than one that does not
 * start. Errors in single settings are not thrown but returned as `faults`, so that the caller can report them together
 * with conflicts between settings. The result's `overridden` has a message for each setting of the file that an
 * environment variable overrides.
 */
export function applyConfigFile(command: Command, file: string): SettingLines & { readonly overridden: string[] } {
  const settings = new SettingsFile(command, readText(file, `--config-file ${file}`))
  settings.read()
  if (!settings.isValidYaml) throw errorInFile(file, settings.faults)
  if (settings.isBlank) {
    throw new UsageError(
      `--config-file ${file} is empty, so the member would form a new single-member cluster with the defaults. If you want that, omit the flag`,
    )
  }

  // commander records the source of each option's value. The file replaces only a default, or no value at all.
  const overridden: string[] = []
  for (const [option, value] of settings.values) {
    const attribute = option.attributeName()
    const source = command.getOptionValueSource(attribute)
    if (source === undefined || source === 'default') command.setOptionValueWithSource(attribute, value, 'config')
    else if (source === 'env' && command.getOptionValue(attribute) !== value)
      overridden.push(`the environment variable ${option.envVar} overrides ${option.name()} in ${file}`)
  }

  return { file, lines: settings.lines, faults: settings.faults, overridden }
}
