import type { Option } from 'commander'
import { isEtcdFlag } from './etcd-flags.ts'
import { UsageError } from '../../base/exit.ts'
import { defaultDataDirVariable, isServiceLink } from '../environment.ts'
import { environmentName } from '../options.ts'
import { closest } from '../../base/suggestions.ts'

// Reads the flags that an operator has given to `synod etcd`, from the command line and from the environment. It
// follows etcd's syntax. The known flags are the options of commander, our command-line parser.

export type Environment = Readonly<Record<string, string | undefined>>

/** A flag that the operator has set, on the command line or by a variable. */
export interface GivenFlag {
  readonly flag: string
  /** Undefined for a flag that stands alone. */
  readonly value: string | undefined
  /** The flag or variable, as the operator wrote it. */
  readonly source: string
}

/** Splits the command line into flags and their values. `options` are the known flags, by their long names. */
export function readFlags(args: readonly string[], options: ReadonlyMap<string, Option>): GivenFlag[] {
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
export function readVariables(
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
