import { InvalidArgumentError } from 'commander'
import type { Command, Option } from 'commander'
import { isEtcdFlag } from './etcd-flags.ts'
import { UsageError } from '../base/exit.ts'
import { defaultDataDirVariable, environmentName, isServiceLink, takesValue, yesOrNo } from './options.ts'
import { closest } from '../base/suggestions.ts'

type Environment = Readonly<Record<string, string | undefined>>

/** A flag that the operator has set, on the command line or by a variable. */
interface Given {
  readonly flag: string
  /** Undefined for a flag that stands alone. */
  readonly value: string | undefined
  /** The flag or variable, as the operator wrote it. */
  readonly source: string
}

/** The arguments for `command`, and warnings about what was left out. No warning contains a value. */
export interface Translation {
  readonly args: readonly string[]
  readonly warnings: readonly string[]
}

/**
 * Translates the command line and the environment of `synod etcd` into arguments for commander. It reads them as etcd
 * does:
 *
 * - A flag has one dash or two, and an empty value stands for the default.
 * - `ETCD_*` variables set etcd's flags. `SYNOD_*` variables set only the flags that etcd lacks.
 * - A configuration file replaces all of etcd's other flags and variables.
 */
export function translateCommandLine(command: Command, args: readonly string[], environment: Environment): Translation {
  const positiveOptions = command.options.filter(({ negate }) => !negate)
  const options = new Map(positiveOptions.map((option) => [option.long ?? '', option]))
  const flags = readFlags(args, options)
  const { variables, warnings } = readVariables(environment, options)

  // A flag on the command line takes precedence over its variable.
  const shadowed = variables.filter((variable) => flags.some(({ flag }) => flag === variable.flag))
  const given = withoutResets([...variables.filter((variable) => !shadowed.includes(variable)), ...flags])

  const hasFile = given.some(({ flag }) => flag === '--config-file')
  const replaced = given.filter(({ flag }) => hasFile && flag !== '--config-file' && isEtcdFlag(flag))
  const effective = given.filter((setting) => !replaced.includes(setting))

  return {
    args: effective.map((setting) => argumentFor(setting, options.get(setting.flag))),
    warnings: [
      ...warnings,
      ...shadowed.flatMap((variable) => ignoring([variable], `${variable.flag} on the command line takes precedence`)),
      ...ignoring(replaced, "--config-file replaces etcd's flags and variables"),
    ],
  }
}

/** An empty value resets its flag to the default, so it is dropped together with the flag's earlier values. */
function withoutResets(given: readonly Given[]): Given[] {
  return given.filter(({ flag }, i) => !given.slice(i).some((later) => later.flag === flag && later.value === ''))
}

/** Splits the command line into flags and their values. `options` are the known flags, by their long names. */
function readFlags(args: readonly string[], options: ReadonlyMap<string, Option>): Given[] {
  const rest = [...args]
  const flags: Given[] = []
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    // Matches `-name`, `--name` and `--name=attached`.
    const [, name, attached] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(word) ?? []
    if (name === undefined) {
      const advice = /^(gateway|grpc-proxy)$/.test(word) ? 'Synod has no proxy' : 'see `synod etcd --help`'
      throw new UsageError(`${JSON.stringify(word)} is not a flag: ${advice}`)
    }

    const flag = `--${name}`
    const option = options.get(flag)
    // In commander, `required` and `optional` describe the flag's value. An optional one must not begin with a dash.
    const takesNext = option?.required === true || (option?.optional === true && rest[0]?.startsWith('-') === false)
    const value = attached ?? (takesNext ? rest.shift() : undefined)

    if (option === undefined) throw unknownFlag(name, options)
    if (option.required && value === undefined) throw new UsageError(`${flag} needs a value`)
    flags.push({ flag, value, source: flag })
  }
  return flags
}

function unknownFlag(name: string, options: ReadonlyMap<string, Option>): UsageError {
  const suggestion = closest(`--${name}`, options.keys())
  return new UsageError(
    `--${name} is unknown: ${suggestion === undefined ? 'see `synod etcd --help`' : `did you mean ${suggestion}?`}`,
  )
}

/** Finds the variables that set a flag, and warns about the other `ETCD_*` and `SYNOD_*` variables. */
function readVariables(
  environment: Environment,
  options: ReadonlyMap<string, Option>,
): { readonly variables: Given[]; readonly warnings: string[] } {
  const flagsByVariable = new Map([...options.keys()].map((flag) => [variableOf(flag), flag]))
  const variables: Given[] = []
  const warnings: string[] = []
  for (const [source, value = ''] of Object.entries(environment)) {
    if (!/^(ETCD|SYNOD)_/.test(source) || value === '' || isServiceLink(source, value)) continue
    if (source === defaultDataDirVariable) continue

    const flag = flagsByVariable.get(source)
    if (flag === undefined) warnings.push(`ignoring ${source}: ${whyUnread(source, [...flagsByVariable.keys()])}`)
    else variables.push({ flag, value, source })
  }
  return { variables, warnings }
}

/** Explains why a variable has no effect: it has the wrong prefix, or is unknown. */
function whyUnread(variable: string, known: readonly string[]): string {
  const byName = new Map(known.map((candidate) => [withoutPrefix(candidate), candidate]))
  const name = withoutPrefix(variable)
  const suggestion = byName.get(closest(name, byName.keys()) ?? '')
  if (byName.has(name))
    return `use ${suggestion}. ETCD_* variables set etcd's flags, and SYNOD_* variables set the others`
  return `the variable is unknown${suggestion === undefined ? '' : `; did you mean ${suggestion}?`}`
}

function withoutPrefix(variable: string): string {
  return variable.slice(variable.indexOf('_') + 1)
}

function variableOf(flag: string): string {
  return isEtcdFlag(flag) ? environmentName(flag).replace('SYNOD_', 'ETCD_') : environmentName(flag)
}

/** Writes a setting as commander expects it: `--flag=value`, or `--flag` or `--no-flag` for a boolean. */
function argumentFor({ flag, value, source }: Given, option: Option | undefined): string {
  if (value === undefined) return flag
  if (option !== undefined && takesValue(option)) {
    const isFromVariable = source !== flag
    if (isFromVariable) checkVariable(source, value, option)
    return `${flag}=${value}`
  }

  const isOn = yesOrNo(value)
  if (isOn === undefined) throw new UsageError(`${source} is ${JSON.stringify(value)}: expected true or false`)
  return isOn ? flag : flag.replace('--', '--no-')
}

/** Validates a variable's value early, so that the error names the variable. commander's error would name the flag. */
function checkVariable(name: string, value: string, option: Option): void {
  try {
    option.parseArg?.(value, undefined)
  } catch (error) {
    if (!(error instanceof InvalidArgumentError)) throw error
    throw new UsageError(`${name} has the invalid value ${JSON.stringify(value)}. ${error.message}`, { cause: error })
  }
}

/** Returns one warning that lists the ignored settings, or no warning if there are none. */
function ignoring(ignored: readonly Given[], why: string): string[] {
  return ignored.length === 0 ? [] : [`ignoring ${ignored.map(({ source }) => source).join(', ')}: ${why}`]
}
