import { Command } from 'commander'
import { applyConfigFile } from '../../config/config-file.ts'
import { addEtcdFlags } from '../../config/etcd-flags.ts'
import { addSettings } from '../../config/options.ts'
import { errorInFile } from '../../config/setting-lines.ts'
import { startSettings } from '../../config/start-settings.ts'
import type { StartOptions } from '../../config/start-settings.ts'

/**
 * Applies a member's `--config-file` to a command that has only some of its settings. The whole file is checked, and
 * flags and environment variables take precedence, as in `synod start`.
 */
export function applyMemberConfigFile(command: Command): void {
  const { configFile } = command.opts<StartOptions>()
  if (configFile === undefined) return

  // Read the file into a stand-in for `synod start`, which knows all of a member's settings.
  const startCommand = addEtcdFlags(addSettings(new Command(), startSettings))
  const { faults } = applyConfigFile(startCommand, configFile)
  if (faults.length > 0) throw errorInFile(configFile, faults)

  // Copy the file's values for the options that this command has, and that were not given in another way.
  for (const key of command.options.map((option) => option.attributeName())) {
    const isUnset = (command.getOptionValueSource(key) ?? 'default') === 'default'
    if (isUnset && startCommand.getOptionValueSource(key) === 'config')
      command.setOptionValueWithSource(key, startCommand.getOptionValue(key), 'config')
  }
}
