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

interface Settings extends Pick<EtcdDeployment, 'variables'> {
  /** Each flag with its separate value, if any, such as `['--name', 'a']`. */
  readonly flags: readonly (readonly string[])[]
}

interface Checked {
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
): Promise<Checked> {
  const checked = await checkEach(file, etcd, async (command) => {
    const { configFile } = command.opts<StartOptions>()
    if (configFile !== undefined) command.setOptionValueWithSource('configFile', etcd.locate(configFile), 'cli')
    await readConfigFile(command)
  })
  const findings = [...etcd.findings, ...checked.findings]
  if (checked.options === undefined) return { findings }

  // Translate the paths, except that of the configuration file, which was translated above.
  const paths = Object.entries(checked.options).flatMap(([key, value]) =>
    /(?<!config)File$|Dir$/.test(key) && typeof value === 'string' ? [[key, etcd.locate(value)] as const] : [],
  )
  const options = { ...checked.options, ...Object.fromEntries(paths) }
  if (etcd.runsAsImageUser) findings.push(...checkImageUser(options))
  return { findings, options }
}

/** Reports each setting that Synod refuses, and resolves the others. Below, a string result is a refusal's message. */
async function checkEach(
  file: string,
  { args, variables, unresolved }: EtcdDeployment,
  readConfigFile: ReadConfigFile,
): Promise<Checked> {
  const flags = groupFlags(args)
  const findings = unresolved.map((name) =>
    problem('settings', `${name} gets its value from outside ${file}`, 'check a copy that has the value written out'),
  )
  const reportRefusal = (why: string): void => {
    findings.push(problem('settings', why, `change it in ${file}`))
  }

  let options = await resolveSettings({ flags, variables }, readConfigFile)
  if (typeof options === 'string') {
    // Startup stops at the first refusal, so try each setting alone.
    const isAccepted = async (setting: Settings): Promise<boolean> => {
      const result = await resolveSettings(setting, readConfigFile)
      if (typeof result === 'string') reportRefusal(result)
      return typeof result !== 'string'
    }
    const accepted: { flags: (readonly string[])[]; variables: Record<string, string> } = { flags: [], variables: {} }
    for (const flag of flags) if (await isAccepted({ flags: [flag], variables: {} })) accepted.flags.push(flag)
    for (const [name, value] of Object.entries(variables))
      if (await isAccepted({ flags: [], variables: { [name]: value } })) accepted.variables[name] = value

    // Nothing is left, as when the only flag names an unreadable configuration file. Return no options, or else the
    // member would be checked with defaults that it does not have. The same goes for unresolved values, below.
    if (accepted.flags.length === 0 && Object.keys(accepted.variables).length === 0) return { findings }
    options = await resolveSettings(accepted, readConfigFile)
  }

  if (typeof options === 'string') reportRefusal(options)
  return typeof options === 'string' || unresolved.length > 0 ? { findings } : { findings, options }
}

/** Returns the message if the settings are refused. */
async function resolveSettings(
  { flags, variables }: Settings,
  readConfigFile: ReadConfigFile,
): Promise<StartOptions | string> {
  const ignoreOutput = (): undefined => undefined
  try {
    return await etcdOptions(flags.flat(), variables, readConfigFile, ignoreOutput)
  } catch (error) {
    if (error instanceof CommandError || error instanceof CommanderError) return error.message.replace(/^error: /, '')
    throw error
  }
}
