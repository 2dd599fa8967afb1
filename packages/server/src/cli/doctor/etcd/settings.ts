import { CommanderError } from 'commander'
import type { Command } from 'commander'
import { etcdOptions } from '../../start/etcd.ts'
import { CommandError } from '../../../base/exit.ts'
import type { StartOptions } from '../../../config/start-settings.ts'
import { problem } from '../finding.ts'
import type { Finding } from '../finding.ts'
import { groupFlags, type EtcdDeployment } from './deployment.ts'
import { checkImageUser } from './image-user.ts'

/** Completes the options of a parsed command from its `--config-file`. */
type ReadConfigFile = (command: Command) => Promise<void>

/** Some or all of etcd's settings. */
interface Settings {
  /** Each flag with its separate value, if any, such as `['--name', 'a']`. */
  readonly flags: readonly (readonly string[])[]
  readonly variables: Readonly<Record<string, string>>
}

/** The member's options, or the message with which Synod would refuse to start. */
type Resolution = { readonly options: StartOptions } | { readonly refusal: string }

export interface CheckedSettings {
  readonly findings: Finding[]
  /** Missing if the settings are too incomplete to check the machine with them. */
  readonly options?: StartOptions
}

/**
 * For `synod doctor --etcd`: resolves etcd's settings as `synod etcd` would, and reports every setting that is refused.
 * If the rest can be resolved, it also returns them as options, with this machine's paths. `file` is the argument of
 * `--etcd`.
 */
export async function checkEtcdSettings(
  file: string,
  etcd: EtcdDeployment,
  readConfigFile: ReadConfigFile,
): Promise<CheckedSettings> {
  // The paths in etcd's settings may be relative to its working directory, or inside its container. `etcd.locate`
  // translates them. The configuration file must be translated first, because it has more settings.
  const readLocalConfigFile: ReadConfigFile = async (command) => {
    const { configFile } = command.opts<StartOptions>()
    if (configFile !== undefined) command.setOptionValueWithSource('configFile', etcd.locate(configFile), 'cli')
    await readConfigFile(command)
  }
  const checked = await resolveAcceptedSettings(file, etcd, readLocalConfigFile)
  const findings = [...etcd.findings, ...checked.findings]
  if (checked.options === undefined) return { findings }

  const options = withLocalPaths(checked.options, etcd)
  if (etcd.runsAsImageUser) findings.push(...checkImageUser(options))
  return { findings, options }
}

/** Translates the options whose names end in `File` or `Dir`. It skips `configFile`, which is translated earlier. */
function withLocalPaths(options: StartOptions, etcd: EtcdDeployment): StartOptions {
  const paths = Object.entries(options).flatMap(([key, value]) =>
    /(?<!config)File$|Dir$/.test(key) && typeof value === 'string' ? [[key, etcd.locate(value)] as const] : [],
  )
  return { ...options, ...Object.fromEntries(paths) }
}

/**
 * Reports each setting that Synod refuses, and resolves the others. It returns no options if they would mostly be
 * defaults that the real member does not have, because checking the machine with those would mislead.
 */
async function resolveAcceptedSettings(
  file: string,
  { args, variables, unresolved: settingsWithoutValue }: EtcdDeployment,
  readConfigFile: ReadConfigFile,
): Promise<CheckedSettings> {
  const all = { flags: groupFlags(args), variables }
  // Some values cannot be read here, such as those from a Kubernetes Secret.
  const findings = settingsWithoutValue.map((name) =>
    problem('settings', `${name} gets its value from outside ${file}`, 'check a copy that has the value written out'),
  )
  const reportRefusal = (why: string): void => {
    findings.push(problem('settings', why, `change it in ${file}`))
  }

  let resolution = await resolveSettings(all, readConfigFile)
  if ('refusal' in resolution) {
    // That is only the first refusal. Find them all, and try again without the refused settings.
    const accepted = await tryEachSetting(all, readConfigFile, reportRefusal)
    // Nothing may be left, as when the only flag names an unreadable configuration file.
    if (accepted.flags.length === 0 && Object.keys(accepted.variables).length === 0) return { findings }
    resolution = await resolveSettings(accepted, readConfigFile)
  }

  if ('refusal' in resolution) {
    // Each setting is accepted alone, but their combination is not.
    reportRefusal(resolution.refusal)
    return { findings }
  }
  return settingsWithoutValue.length > 0 ? { findings } : { findings, options: resolution.options }
}

/** Tries each flag and each variable alone. Reports those that Synod refuses, and returns the others. */
async function tryEachSetting(
  settings: Settings,
  readConfigFile: ReadConfigFile,
  reportRefusal: (why: string) => void,
): Promise<Settings> {
  const flags: (readonly string[])[] = []
  for (const flag of settings.flags) {
    const resolution = await resolveSettings({ flags: [flag], variables: {} }, readConfigFile)
    if ('refusal' in resolution) reportRefusal(resolution.refusal)
    else flags.push(flag)
  }

  const variables: Record<string, string> = {}
  for (const [name, value] of Object.entries(settings.variables)) {
    const resolution = await resolveSettings({ flags: [], variables: { [name]: value } }, readConfigFile)
    if ('refusal' in resolution) reportRefusal(resolution.refusal)
    else variables[name] = value
  }
  return { flags, variables }
}

/** Parses the settings with the code of `synod etcd`, without printing anything. */
async function resolveSettings({ flags, variables }: Settings, readConfigFile: ReadConfigFile): Promise<Resolution> {
  const ignoreOutput = (): undefined => undefined
  try {
    return { options: await etcdOptions(flags.flat(), variables, readConfigFile, ignoreOutput) }
  } catch (error) {
    if (!(error instanceof CommandError || error instanceof CommanderError)) throw error
    return { refusal: error.message.replace(/^error: /, '') }
  }
}
