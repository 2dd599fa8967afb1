import { InvalidArgumentError } from 'commander'
import type { Command, Option } from 'commander'
import { isEtcdFlag } from './etcd-flags.ts'
import { UsageError } from '../../base/exit.ts'
import { defaultDataDirVariable, isServiceLink } from '../environment.ts'
import { environmentName, takesValue, yesOrNo } from '../options.ts'
import { closest } from '../../base/suggestions.ts'

type Environment = Readonly<Record<string, string | undefined>>

/** A flag that the operator has set, on the command line or by a variable. */
interface GivenFlag {
  readonly flag: string
  /** Undefined for a flag that stands alone. */
  readonly value: string | undefined
  /** The flag or variable, as the operator wrote it. */
  readonly source: string
}

export interface Translation {
  /** The arguments that commander should parse. */
  readonly args: readonly string[]
  /** Says which flags and variables were left out. No warning contains a value, which might be a password. */
  readonly warnings: readonly string[]
}

/**
 * `synod etcd` starts a member from a command line and an environment that were written for etcd. This translates both
 * into arguments for commander, our command-line parser. It follows etcd's rules:
 *
 * - A flag has one dash or two, and an empty value stands for the default.
 * - `ETCD_*` variables set etcd's flags. `SYNOD_*` variables set only the flags that etcd lacks.
 * - A configuration file replaces all of etcd's other flags and variables.
 */
export function translateCommandLine(command: Command, args: readonly string[], environment: Environment): Translation {
  // Leave out the `--no-…` forms of boolean flags. etcd writes `--flag=false` instead.
  const positiveOptions = command.options.filter(({ negate }) => !negate)
  const options = new Map(positiveOptions.map((option) => [option.long ?? '', option]))
  const fromCommandLine = readFlags(args, options)
  const { variables, warnings } = readVariables(environment, options)

  // A flag on the command line takes precedence over its variable.
  const overriddenByFlag = variables.filter((variable) => fromCommandLine.some(({ flag }) => flag === variable.flag))
  const fromEnvironment = variables.filter((variable) => !overriddenByFlag.includes(variable))
  const given = withoutResets([...fromEnvironment, ...fromCommandLine])

  const hasFile = given.some(({ flag }) => flag === '--config-file')
  const replacedByFile = hasFile ? given.filter(({ flag }) => flag !== '--config-file' && isEtcdFlag(flag)) : []
  const effective = given.filter((setting) => !replacedByFile.includes(setting))

  return {
    args: effective.map((setting) => argumentFor(setting, options.get(setting.flag))),
    warnings: [
      ...warnings,
      ...overriddenByFlag.flatMap((variable) =>
        warningsForIgnored([variable], `${variable.flag} on the command line takes precedence`),
      ),
      ...warningsForIgnored(replacedByFile, "--config-file replaces etcd's flags and variables"),
    ],
  }
}

/**
 * An empty value resets its flag to the default, so it is dropped together with the flag's earlier values. For example,
 * nothing remains of `--name=a --name=`.
 */
function withoutResets(given: readonly GivenFlag[]): GivenFlag[] {
  return given.filter(({ flag }, i) => {
    const thisAndLater = given.slice(i)
    return !thisAndLater.some((other) => other.flag === flag && other.value === '')
  })
}

/** Splits the command line into flags and their values. `options` are the known flags, by their long names. */
function readFlags(args: readonly string[], options: ReadonlyMap<string, Option>): GivenFlag[] {
  const rest = [...args]
  const flags: GivenFlag[] = []
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    // Matches `-name`, `--name` and `--name=value`.
    const [, name, attachedValue] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(word) ?? []
    if (name === undefined) {
      // `etcd gateway` and `etcd grpc-proxy` are etcd's subcommands for its proxies.
      const advice = /^(gateway|grpc-proxy)$/.test(word) ? 'Synod has no proxy' : 'see `synod etcd --help`'
      throw new UsageError(`${JSON.stringify(word)} is not a flag: ${advice}`)
    }

    const flag = `--${name}`
    const option = options.get(flag)
    if (option === undefined) throw unknownFlag(name, options)

    let value = attachedValue
    if (value === undefined && isValueOf(option, rest[0])) value = rest.shift()
    if (option.required && value === undefined) throw new UsageError(`${flag} needs a value`)
    flags.push({ flag, value, source: flag })
  }
  return flags
}

/**
 * Whether the word that follows a flag is its value. In commander, `required` means that the flag needs a value, and
 * `optional` that it may have one. In the second case, a word that begins with a dash is taken for the next flag.
 */
function isValueOf(option: Option, nextWord: string | undefined): boolean {
  if (nextWord === undefined) return false
  return option.required || (option.optional && !nextWord.startsWith('-'))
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
): { readonly variables: GivenFlag[]; readonly warnings: string[] } {
  const flagsByVariable = new Map([...options.keys()].map((flag) => [variableOf(flag), flag]))
  const variables: GivenFlag[] = []
  const warnings: string[] = []
  for (const [source, value = ''] of Object.entries(environment)) {
    if (!/^(ETCD|SYNOD)_/.test(source) || value === '') continue
    // Kubernetes sets variables that describe its services, and the container image sets the default data directory.
    // Neither kind is a flag, or the operator's mistake.
    if (isServiceLink(source, value) || source === defaultDataDirVariable) continue

    const flag = flagsByVariable.get(source)
    if (flag === undefined) warnings.push(`ignoring ${source}: ${whyUnread(source, [...flagsByVariable.keys()])}`)
    else variables.push({ flag, value, source })
  }
  return { variables, warnings }
}

/** Explains why a variable has no effect: it has the wrong prefix, or is unknown. */
function whyUnread(variable: string, known: readonly string[]): string {
  const knownByName = new Map(known.map((candidate) => [withoutPrefix(candidate), candidate]))
  const name = withoutPrefix(variable)

  const withRightPrefix = knownByName.get(name)
  if (withRightPrefix !== undefined)
    return `use ${withRightPrefix}. ETCD_* variables set etcd's flags, and SYNOD_* variables set the others`

  const similarName = closest(name, knownByName.keys())
  if (similarName === undefined) return 'the variable is unknown'
  return `the variable is unknown; did you mean ${knownByName.get(similarName)}?`
}

function withoutPrefix(variable: string): string {
  return variable.slice(variable.indexOf('_') + 1)
}

/**
 * The variable that sets a flag: `ETCD_DATA_DIR` for etcd's `--data-dir`, but `SYNOD_ENGINE` for Synod's `--engine`.
 */
function variableOf(flag: string): string {
  return isEtcdFlag(flag) ? environmentName(flag).replace('SYNOD_', 'ETCD_') : environmentName(flag)
}

/** Writes a setting as commander expects it: `--flag=value`, or `--flag` or `--no-flag` for a boolean. */
function argumentFor({ flag, value, source }: GivenFlag, option: Option | undefined): string {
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
function warningsForIgnored(ignored: readonly GivenFlag[], why: string): string[] {
  return ignored.length === 0 ? [] : [`ignoring ${ignored.map(({ source }) => source).join(', ')}: ${why}`]
}
