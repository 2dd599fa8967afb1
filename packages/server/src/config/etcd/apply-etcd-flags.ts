import { Option } from 'commander'
import type { Command } from 'commander'
import { messageOf, UsageError } from '../../base/exit.ts'
import { environmentName, yesOrNo } from '../options.ts'
import { etcdFlags, featureGates, type Alias, type Treatment, type Unsupported } from './etcd-flags.ts'

// Applies the tables in etcd-flags.ts to a command line that commander, our parser, has read. They give each etcd flag
// that Synod lacks a "treatment": it is an alias (`sameAs`), a list of feature gates (`gates`), or unsupported. An
// unsupported flag may have `accepted` values, and any other value is `ignored` or `refused`.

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

/** A flag or a single feature gate, with the value that the operator gave it. */
interface GivenSetting {
  /** How messages refer to the setting, such as `--pre-vote` or `--feature-gates AllAlpha`. */
  readonly label: string
  readonly treatment: Alias | Unsupported
  readonly text: string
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

/** An ordinary flag is one setting. `--feature-gates` holds one for each gate in its list. */
function settingsIn(label: string, treatment: Treatment, text: string): GivenSetting[] {
  return 'gates' in treatment ? text.split(',').flatMap(parseGate) : [{ label, treatment, text }]
}

/** Parses one `Name=true` or `Name=false` from the list of `--feature-gates`. An empty entry gives no setting. */
function parseGate(gate: string): GivenSetting[] {
  if (gate.trim() === '') return []

  const [, name = '', value = ''] = /^\s*(\w+)\s*=\s*(\w+)\s*$/.exec(gate) ?? []
  const isOn = yesOrNo(value)
  if (isOn === undefined)
    throw new UsageError(`--feature-gates: ${JSON.stringify(gate)}: expected Name=true or Name=false`)

  const treatment = Object.hasOwn(featureGates, name) ? featureGates[name] : undefined
  if (treatment !== undefined) return settingsIn(`--feature-gates ${name}`, treatment, String(isOn))
  throw new UsageError(`--feature-gates: ${name} is unknown: expected ${Object.keys(featureGates).join(', ')}`)
}

/** The value of an alias, in the form that Synod's flag takes. */
function convertedValue({ convert }: Alias, { label, text }: GivenSetting): string | number | boolean {
  try {
    return convert?.(text) ?? text
  } catch (error) {
    throw new UsageError(`${label}: ${messageOf(error)}`)
  }
}

/** Returns no warning for an accepted value, and one for an ignored value. Throws a `UsageError` for a refused one. */
function checkUnsupported(treatment: Unsupported, { label, text }: GivenSetting): string[] {
  if (isAccepted(treatment.accepted, text)) return []
  if ('ignored' in treatment) return [`${label} has no effect: ${treatment.ignored}`]
  throw new UsageError(`${label} ${text}: ${treatment.refused}`)
}

function isAccepted(accepted: readonly string[] = [], text: string): boolean {
  // Compare booleans such as `yes` or `T` as `true` and `false`. Digits stay as they are, because `1` may be a number.
  const normalized = /^\d+$/.test(text) ? text : String(yesOrNo(text) ?? text)
  return accepted.includes(text) || accepted.includes(normalized)
}

/**
 * Tells why `takeEtcdFlags` would refuse this value, without applying it. Returns undefined if the value is allowed, or
 * if the flag is not in `etcdFlags`.
 */
export function refusalOfEtcdFlag(flag: string, text: string): string | undefined {
  const treatment = treatmentOf(flag)
  if (treatment === undefined || 'ignored' in treatment) return undefined
  if ('refused' in treatment) return isAccepted(treatment.accepted, text) ? undefined : treatment.refused

  // What remains is an alias or a list of gates. Run their parsers and checks only to see whether one of them throws.
  try {
    for (const setting of settingsIn(flag, treatment, text)) {
      if ('sameAs' in setting.treatment) setting.treatment.convert?.(setting.text)
      else checkUnsupported(setting.treatment, setting)
    }
    return undefined
  } catch (error) {
    return messageOf(error)
  }
}

function treatmentOf(flag: string): Treatment | undefined {
  return Object.hasOwn(etcdFlags, flag) ? etcdFlags[flag] : undefined
}

/** Whether Synod accepts this value of an etcd flag and does nothing with it. */
export function isWithoutEffect(flag: string, text: string): boolean {
  const isAlias = ownFlagOf(flag) !== flag
  return Object.hasOwn(etcdFlags, flag) && !isAlias && refusalOfEtcdFlag(flag, text) === undefined
}

/** Synod's name for an etcd flag that is an alias. Returns any other flag unchanged. */
export function ownFlagOf(flag: string): string {
  const treatment = treatmentOf(flag)
  return treatment !== undefined && 'sameAs' in treatment ? treatment.sameAs : flag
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
