import { Option } from 'commander'
import type { Command } from 'commander'
import { UsageError } from '../../base/exit.ts'
import { environmentName } from '../options.ts'
import { checkUnsupported, convertedValue, settingsIn } from './etcd-flag-values.ts'
import { etcdFlags } from './etcd-flags.ts'

// Handles the flags that etcd has and Synod lacks, on a command line that commander, our parser, has read. The table
// `etcdFlags` gives each of them a "treatment":
//
// - An alias (`sameAs`) passes its value on to one of Synod's flags.
// - An unsupported flag has no effect. Its value is accepted, ignored with a warning, or refused.
// - `--feature-gates` has a list such as `A=true,B=false`. Each gate in it is an alias or unsupported, like a flag.

/** Adds etcd's flags as hidden options, which the environment and the configuration file can also set. */
export function addEtcdFlags(command: Command): Command {
  for (const flag of Object.keys(etcdFlags)) {
    const option = new Option(`${flag} [value]`, 'etcd flag').env(environmentName(flag)).hideHelp()
    // As in etcd, `--feature-gates` may be given several times, and its lists are then joined.
    if (flag === '--feature-gates') option.argParser((text: string, before?: string) => `${before ?? ''},${text}`)
    command.addOption(option)
  }
  return command
}

/**
 * Applies the treatments to the etcd flags that were given: copies each alias's value to Synod's flag, returns a
 * warning for each ignored value, and throws a `UsageError` for a refused one.
 */
export function takeEtcdFlags(command: Command): string[] {
  const warnings: string[] = []
  for (const option of command.options) {
    const flag = option.long ?? ''
    const treatment = etcdFlags[flag]
    if (treatment === undefined) continue
    const given: unknown = command.getOptionValue(option.attributeName())
    if (given === undefined) continue

    // A flag without a value stands for true.
    const text = typeof given === 'string' ? given : 'true'
    // An ordinary flag is a single setting. `--feature-gates` has one for each gate.
    for (const setting of settingsIn(flag, treatment, text)) {
      if ('sameAs' in setting.treatment) {
        const value = convertedValue(setting.treatment, setting)
        copyAlias(command, option, setting.treatment.sameAs, value)
      } else {
        warnings.push(...checkUnsupported(setting.treatment, setting))
      }
    }
  }
  return warnings
}

/** commander's names for the sources of a value, from the lowest precedence to the highest. Undefined means not set. */
const precedence: readonly (string | undefined)[] = [undefined, 'default', 'config', 'env', 'cli']

/** Gives Synod's `flag` the value of etcd's alias for it, unless the flag was set by a source of higher precedence. */
function copyAlias(command: Command, aliasOption: Option, flag: string, value: string | number | boolean): void {
  const ownOption = command.options.find(({ long }) => long === flag)
  // Every `sameAs` in the table names one of the command's options, so this error would be a bug in the table.
  if (ownOption === undefined) throw new TypeError(`${flag} is a setting of ${command.name()}`)

  const key = ownOption.attributeName()
  const aliasSource = command.getOptionValueSource(aliasOption.attributeName())
  const ownSource = command.getOptionValueSource(key)
  // Two different values from the same source are a conflict. Equal ones are accepted, as in etcd.
  if (aliasSource === ownSource && command.getOptionValue(key) !== value)
    throw new UsageError(`${aliasOption.long} and ${flag} are the same setting: give one of them`)

  if (precedence.indexOf(aliasSource) < precedence.indexOf(ownSource)) return

  // Parse the value as if it had been given to Synod's flag. The parser's second argument would be a previous value.
  const parsed: unknown = ownOption.parseArg === undefined ? value : ownOption.parseArg(String(value), undefined)
  command.setOptionValueWithSource(key, parsed, aliasSource ?? 'cli')
}
