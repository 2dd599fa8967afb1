import type { Command, Option } from 'commander'
import { isWithoutEffect, ownFlagOf } from './etcd-flag-values.ts'
import { etcdFlags } from './etcd-flags.ts'
import { UsageError } from '../../base/exit.ts'
import { isServiceLink } from '../environment.ts'
import { environmentName, takesValue, yesOrNo } from '../options.ts'
import { startSettings } from '../start-settings.ts'

// Except for `synod etcd`, Synod's commands do not read the environment variables of etcd and etcdctl. These checks
// tell the user which ones are ignored. No message contains a variable's value, which may be a password.

type Environment = Readonly<Record<string, string | undefined>>

interface Variable {
  readonly name: string
  readonly value: string
  /** The flag that the name corresponds to, such as `--data-dir` for `ETCD_DATA_DIR`. There may be no such flag. */
  readonly flag: string
}

/**
 * Checks the `ETCD_*` variables for a command that configures a member. A variable is an error if the member would run
 * with a different setting than the operator wrote. All others are warnings.
 */
export function checkEtcdVariables(
  command: Command,
  environment: Environment,
): { readonly warnings: string[]; readonly errors: string[] } {
  const variables = variablesOf(environment, 'ETCD_')
  const unsafe = variables.filter((variable) => wouldChangeMember(command, variable))
  const ignorable = variables.filter((variable) => !unsafe.includes(variable))
  const warnings = warningsForIgnored(ignorable, 'ETCD_')
  if (unsafe.length === 0) return { warnings, errors: [] }

  const renamings = unsafe.map(({ name, flag }) => `${name} to ${environmentName(flag)}`)
  const error = `Synod does not read ETCD_* variables, and would run without their settings. Rename ${renamings.join(', ')}. \`synod etcd\` does read them`
  return { warnings, errors: [error] }
}

/**
 * Whether ignoring the variable would make the member run differently than the operator intends. That is so if it names
 * a setting that is not given in another way, and its value is not the default. Logging settings do not count.
 */
function wouldChangeMember(command: Command, { flag, value }: Variable): boolean {
  const isSetting = Object.hasOwn(etcdFlags, flag) || startSettings.some((setting) => setting.flag === flag)
  if (!isSetting) return false

  const isHarmless = isWithoutEffect(flag, value) || flag.startsWith('--log-')
  if (isHarmless) return false

  // Some of etcd's flags have another name in Synod, which `ownFlagOf` gives.
  const option = optionOf(command, ownFlagOf(flag))
  if (option === undefined || isGiven(command, option)) return false

  // Nothing has set the option, so it holds its default. Check whether the variable asks for something else.
  const defaultValue: unknown = command.getOptionValue(option.attributeName())
  if (takesValue(option)) return String(defaultValue) !== value
  // A boolean flag counts as off by default, so anything but a clear "no" would be a change.
  return yesOrNo(value) !== false
}

/**
 * Returns warnings for the `ETCDCTL_*` variables that a client command does not override with its own flags. Throws a
 * `UsageError` if the command could reach a different cluster than the user means.
 */
export function checkEtcdctlVariables(command: Command, environment: Environment): string[] {
  const unread = variablesOf(environment, 'ETCDCTL_').filter(({ name, flag }) => {
    const option = optionOf(command, flag)
    // ETCDCTL_API only selects etcdctl's API version, and Synod has just one.
    return name !== 'ETCDCTL_API' && (option === undefined || !isGiven(command, option))
  })

  const endpoints = unread.find(({ flag }) => flag === '--endpoints')
  const defaultEndpoint = /^(http:\/\/)?(127\.0\.0\.1|localhost):2379$/
  const isElsewhere = endpoints !== undefined && !defaultEndpoint.test(endpoints.value)
  if (isElsewhere && connectsToCluster(command)) {
    throw new UsageError(
      'Synod does not read ETCDCTL_ENDPOINTS, and would connect to 127.0.0.1:2379 instead. ' +
        'Give --endpoints, or set SYNOD_ENDPOINTS',
    )
  }

  return warningsForIgnored(unread, 'ETCDCTL_')
}

/**
 * All client commands connect to a cluster, except two that work on local files: `doctor`, which is the one with the
 * option `--config-file`, and `snapshot save` when it is given `--data-dir`.
 */
function connectsToCluster(command: Command): boolean {
  return optionOf(command, '--config-file') === undefined && command.getOptionValue('dataDir') === undefined
}

/**
 * The variables with this prefix, except empty ones, which set nothing, and those that Kubernetes sets for services.
 */
function variablesOf(environment: Environment, prefix: string): Variable[] {
  return Object.entries(environment).flatMap(([name, value = '']) => {
    if (!name.startsWith(prefix) || value === '' || isServiceLink(name, value)) return []
    return { name, value, flag: `--${name.slice(prefix.length).toLowerCase().replaceAll('_', '-')}` }
  })
}

function warningsForIgnored(variables: readonly Variable[], prefix: string): string[] {
  if (variables.length === 0) return []
  return [`ignoring ${variables.map(({ name }) => name).join(', ')}: Synod reads SYNOD_* variables, not ${prefix}*`]
}

function optionOf(command: Command, flag: string): Option | undefined {
  return command.options.find(({ long }) => long === flag)
}

/** Whether the user has set the option: by a flag, a `SYNOD_*` variable or the configuration file. */
function isGiven(command: Command, option: Option): boolean {
  return (command.getOptionValueSource(option.attributeName()) ?? 'default') !== 'default'
}
