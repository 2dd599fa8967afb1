import { Command } from 'commander'
import { applyConfigFile } from '../../config/config-file.ts'
import { addEtcdFlags } from '../../config/etcd/apply-etcd-flags.ts'
import { addSettings } from '../../config/options.ts'
import { errorInFile } from '../../config/setting-lines.ts'
import { startSettings } from '../../config/start-settings.ts'
import type { StartOptions } from '../../config/start-settings.ts'

/**
 * Lets a command such as `synod snapshot restore` take its options from a member's `--config-file`. The command has
 * only some of a member's settings, but the whole file is checked. As in `synod start`, flags and environment variables
 * take precedence over the file.
 */
export function applyMemberConfigFile(command: Command): void {
  const { configFile } = command.opts<StartOptions>()
  if (configFile === undefined) return

  // Read the file into a stand-in for `synod start`, which knows all of a member's settings.
  const startCommand = addEtcdFlags(addSettings(new Command(), startSettings))
  const { faults: mistakes } = applyConfigFile(startCommand, configFile)
  if (mistakes.length > 0) throw errorInFile(configFile, mistakes)

  // Copy the file's values to this command. commander records the source of each value: a flag, a variable, the
  // configuration file or the default.
  for (const key of command.options.map((option) => option.attributeName())) {
    const source = command.getOptionValueSource(key)
    const isUnset = source === undefined || source === 'default'
    const isInFile = startCommand.getOptionValueSource(key) === 'config'
    if (isUnset && isInFile) command.setOptionValueWithSource(key, startCommand.getOptionValue(key), 'config')
  }
}
