import { InvalidArgumentError } from 'commander'
import type { Command, Option } from 'commander'
import { isEtcdFlag } from './etcd-flags.ts'
import { UsageError } from '../base/exit.ts'
import { defaultDataDirVariable, environmentName, isServiceLink, takesValue, yesOrNo } from './options.ts'
import { closest } from '../base/suggestions.ts'

type Environment = Readonly<Record<string, string | undefined>>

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
 * Reads a command line and an environment as etcd does:
 *
 * - A flag has one dash or two, and an empty value stands for the default.
 * - `ETCD_*` variables set etcd's flags. `SYNOD_*` variables set only the flags that etcd lacks.
 * - A configuration file replaces all of etcd's other flags and variables.
 */
export function translateCommandLine(command: Command, args: readonly string[], environment: Environment): Translation {
  const options = new Map(command.options.flatMap((one) => (one.negate ? [] : [[one.long ?? '', one] as const])))
  const flags = readFlags(args, options)
  const { variables, warnings } = readVariables(environment, options)
  const shadowed = variables.filter(({ flag }) => flags.some((one) => one.flag === flag))
  const given = [...variables.filter((one) => !shadowed.includes(one)), ...flags].filter(
    ({ flag }, i, all) => !all.slice(i).some((later) => later.flag === flag && later.value === ''),
  )
  const hasFile = given.some(({ flag }) => flag === '--config-file')
  const replaced = given.filter(({ flag }) => hasFile && flag !== '--config-file' && isEtcdFlag(flag))
  return {
    args: given.filter((one) => !replaced.includes(one)).map((one) => wordFor(one, options.get(one.flag))),
    warnings: [
      ...warnings,
      ...shadowed.flatMap((one) => ignoring([one], `${one.flag} on the command line takes precedence`)),
      ...ignoring(replaced, "--config-file replaces etcd's flags and variables"),
    ],
  }
}

function readFlags(args: readonly string[], options: ReadonlyMap<string, Option>): Given[] {
  const rest = [...args]
  const flags: Given[] = []
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    const [, name, attached] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(word) ?? []
    if (name === undefined) {
      const advice = /^(gateway|grpc-proxy)$/.test(word) ? 'Synod has no proxy' : 'see `synod etcd --help`'
      throw new UsageError(`${JSON.stringify(word)} is not a flag: ${advice}`)
    }
    const flag = `--${name}`
    const option = options.get(flag)
    const takesNext = option?.required === true || (option?.optional === true && rest[0]?.startsWith('-') === false)
    const value = attached ?? (takesNext ? rest.shift() : undefined)
    if (option === undefined) throw unknownFlag(name, options)
    if (option.required && value === undefined) throw new UsageError(`${flag} needs a value`)
    flags.push({ flag, value, source: flag })
  }
  return flags
}

function unknownFlag(name: string, options: ReadonlyMap<string, Option>): UsageError {
  const meant = closest(`--${name}`, options.keys())
  return new UsageError(
    `--${name} is unknown: ${meant === undefined ? 'see `synod etcd --help`' : `did you mean ${meant}?`}`,
  )
}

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

function whyUnread(variable: string, known: readonly string[]): string {
  const byName = new Map(known.map((one) => [withoutPrefix(one), one]))
  const name = withoutPrefix(variable)
  const meant = byName.get(closest(name, byName.keys()) ?? '')
  if (byName.has(name)) return `use ${meant}. ETCD_* variables set etcd's flags, and SYNOD_* variables set the others`
  return `the variable is unknown${meant === undefined ? '' : `; did you mean ${meant}?`}`
}

function withoutPrefix(variable: string): string {
  return variable.slice(variable.indexOf('_') + 1)
}

function variableOf(flag: string): string {
  return isEtcdFlag(flag) ? environmentName(flag).replace('SYNOD_', 'ETCD_') : environmentName(flag)
}

function wordFor({ flag, value, source }: Given, option: Option | undefined): string {
  if (value === undefined) return flag
  if (option !== undefined && takesValue(option)) {
    if (source !== flag) checkVariable(source, value, option)
    return `${flag}=${value}`
  }
  const said = yesOrNo(value)
  if (said === undefined) throw new UsageError(`${source} is ${JSON.stringify(value)}: expected true or false`)
  return said ? flag : flag.replace('--', '--no-')
}

/** commander would name the flag in its error, but the operator has set a variable. */
function checkVariable(name: string, value: string, option: Option): void {
  try {
    option.parseArg?.(value, undefined)
  } catch (error) {
    if (!(error instanceof InvalidArgumentError)) throw error
    throw new UsageError(`${name} has the invalid value ${JSON.stringify(value)}. ${error.message}`, { cause: error })
  }
}

function ignoring(ignored: readonly Given[], why: string): string[] {
  return ignored.length === 0 ? [] : [`ignoring ${ignored.map(({ source }) => source).join(', ')}: ${why}`]
}
