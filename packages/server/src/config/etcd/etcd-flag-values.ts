import { messageOf, UsageError } from '../../base/exit.ts'
import { yesOrNo } from '../options.ts'
import { etcdFlags, featureGates, type Alias, type Treatment, type Unsupported } from './etcd-flags.ts'

// Interprets the value of one etcd flag that Synod lacks, according to the flag's "treatment" in etcd-flags.ts. The flag
// is an alias (`sameAs`), a list of feature gates (`gates`), or unsupported. An unsupported flag may have `accepted`
// values, and any other value is `ignored` or `refused`. Nothing here changes a setting.

/** A flag or a single feature gate, with the value that the operator gave it. */
interface GivenSetting {
  /** How messages refer to the setting, such as `--pre-vote` or `--feature-gates AllAlpha`. */
  readonly label: string
  readonly treatment: Alias | Unsupported
  readonly text: string
}

/** An ordinary flag is one setting. `--feature-gates` holds one for each gate in its list. */
export function settingsIn(label: string, treatment: Treatment, text: string): GivenSetting[] {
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
export function convertedValue({ convert }: Alias, { label, text }: GivenSetting): string | number | boolean {
  try {
    return convert?.(text) ?? text
  } catch (error) {
    throw new UsageError(`${label}: ${messageOf(error)}`)
  }
}

/** Returns no warning for an accepted value, and one for an ignored value. Throws a `UsageError` for a refused one. */
export function checkUnsupported(treatment: Unsupported, { label, text }: GivenSetting): string[] {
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
