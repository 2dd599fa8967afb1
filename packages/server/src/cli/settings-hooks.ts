import type { Command } from 'commander'
import { printWarning } from '../terminal/output.ts'
import { checkAbandonedDataDir } from '../config/default-data-dir.ts'
import { takeEtcdFlags } from '../config/etcd/apply-etcd-flags.ts'
import { checkEtcdctlVariables, checkEtcdVariables } from '../config/etcd/etcd-variables.ts'
import { UsageError } from '../base/exit.ts'
import type { StartOptions } from '../config/start-settings.ts'

// The hooks that run between parsing a command line and running its command. They apply the configuration file, and
// deal with the flags and environment variables that are meant for etcd.

export type Environment = Readonly<Record<string, string | undefined>>

/**
 * Synod does not read the environment variables of etcd and etcdctl, so a user who has set them gets a warning or an
 * error. Commands that run a member report this in the member's log. This function covers the commands without a log:
 * the client commands, and `restore`.
 */
export function checkVariablesMeantForEtcd(command: Command, environment: Environment): void {
  const isClientCommand = command.options.some(({ long }) => long === '--endpoints')
  if (isClientCommand) for (const warning of checkEtcdctlVariables(command, environment)) printWarning(warning)

  if (command.name() !== 'restore') return
  const { warnings, errors } = checkEtcdVariables(command, environment)
  if (errors.length > 0) throw new UsageError(errors.join('\n'))
  for (const warning of warnings) printWarning(warning)
}

/**
 * Returns a hook that completes a member's settings before the command runs. It applies the configuration file, which
 * flags and environment variables override, and translates etcd's flags.
 *
 * The hook prints nothing. It passes what it finds to the command as three extra options:
 *
 * - `settingLines`: where the configuration file has each setting, for error messages.
 * - `ignored`: warnings about settings that have no effect.
 * - `unread`: errors about ETCD_* variables that would be unsafe to ignore.
 */
export function memberSettingsHook(environment: Environment): (command: Command) => Promise<void> {
  return async (command) => {
    const { configFile } = command.opts<StartOptions>()
    const warnings: string[] = []
    if (configFile !== undefined) {
      const { applyConfigFile } = await import('../config/config-file.ts')
      const fileSettings = applyConfigFile(command, configFile)
      if (fileSettings.lines.size === 0) warnings.push(`--config-file ${configFile} sets nothing`)
      warnings.push(...fileSettings.overridden)
      checkAbandonedDataDir(command, environment)
      command.setOptionValue('settingLines', fileSettings)
    }

    warnings.push(...takeEtcdFlags(command))
    const variables = checkEtcdVariables(command, environment)
    command.setOptionValue('ignored', [...warnings, ...variables.warnings])
    command.setOptionValue('unread', variables.errors)
  }
}

/**
 * `memberSettingsHook` for `synod etcd`. That hook normally reports the ETCD_* variables as ignored. `synod etcd` does
 * apply them, so here the hook gets an empty environment, in which it finds none to report.
 */
export function etcdSettingsHook(): (command: Command) => Promise<void> {
  return memberSettingsHook({})
}
