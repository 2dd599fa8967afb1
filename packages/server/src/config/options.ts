import { InvalidArgumentError, Option } from 'commander'
import type { Command } from 'commander'
import { exitCodes, UsageError } from '../base/exit.ts'
import { closest } from '../base/suggestions.ts'

// Builds commander's options from declared settings, and parses their values. All commands use it, so that flags,
// booleans and `SYNOD_…` variables behave alike everywhere.

/** A setting that can be given as a flag or a `SYNOD_…` environment variable. The flag takes precedence. */
export interface Setting {
  readonly flag: string
  /** One letter, as in `-w`. */
  readonly short?: string
  /** The name of the flag's value in the help. A flag without one is a boolean. */
  readonly argument?: string
  readonly description: string
  /** The default value. */
  readonly fallback?: string | number
  readonly parse?: (text: string) => string | number
  readonly choices?: readonly string[]
  /**
   * Whether an environment variable can set it. Defaults to true. Use false for options that select data, where a
   * forgotten variable would be dangerous.
   */
  readonly environment?: boolean
  /** Set this for a flag named `--no-x` that is not the opposite of `--x`. Its value is then the option `noX`. */
  readonly independent?: boolean
  /** The help does not list it. */
  readonly hidden?: boolean
  /** The command cannot run without it. */
  readonly required?: boolean
}

/** The prefix of Synod's variables in the environment. */
const prefix = 'SYNOD_'

/** The only variable without a flag. The container image sets it. */
export const defaultDataDirVariable = 'SYNOD_DEFAULT_DATA_DIR'

/** `--listen-client-urls` is `SYNOD_LISTEN_CLIENT_URLS`. */
export function environmentName(flag: string): string {
  return `${prefix}${flag.replace(/^--/, '').replaceAll('-', '_').toUpperCase()}`
}

/** Adds the settings to a command. Each is found in the command's options under its camelCase name. */
export function addSettings(command: Command, settings: readonly Setting[]): Command {
  for (const setting of settings) {
    const { flag, short, argument, description, fallback, parse, choices, environment, required, hidden } = setting
    const names = short === undefined ? flag : `${short}, ${flag}`
    const option = new Option(argument === undefined ? names : `${names} <${argument}>`, description)

    if (setting.independent === true) option.negate = false
    if (required === true) option.makeOptionMandatory()
    if (hidden === true) option.hideHelp()
    if (environment !== false) option.env(environmentName(flag))
    if (fallback !== undefined) option.default(fallback)
    if (choices !== undefined) option.choices([...choices])
    if (parse !== undefined) option.argParser(parse)

    command.addOption(option)
    if (argument === undefined && !option.negate) command.addOption(negatedOption(option))
  }
  return command
}

/** The hidden `--no-…` form of a boolean flag. `--flag=false` and a false environment variable are mapped to it. */
function negatedOption({ long, envVar }: Option): Option {
  const option = new Option(`--no-${(long ?? '').slice('--'.length)}`).hideHelp()
  return envVar === undefined ? option : option.env(envVar)
}

/** Parses a boolean as YAML or Go writes it. Returns undefined for other text. */
export function yesOrNo(text: string): boolean | undefined {
  if (/^(true|t|yes|y|on|1)$/i.test(text)) return true
  return /^(false|f|no|n|off|0)$/i.test(text) ? false : undefined
}

/**
 * Rewrites `--flag=true` to `--flag`, and `--flag=false` to `--no-flag`. etcd's users write these forms, which
 * commander does not support for flags without a value.
 */
export function expandBooleanFlags(argv: readonly string[], root: Command): string[] {
  const booleanOptions = optionsOf(root).filter((option) => !takesValue(option))
  const booleanFlags = new Set(booleanOptions.flatMap(({ long }) => long ?? []))
  // Everything after `--` is an argument, even if it looks like a flag.
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length

  return argv.map((word, i) => {
    const [, flag = '', value = ''] = /^(--[a-z-]+)=(.+)$/.exec(word) ?? []
    const isOn = i < end && booleanFlags.has(flag) ? yesOrNo(value) : undefined
    if (isOn === undefined) return word
    return isOn ? flag : flag.replace('--', '--no-')
  })
}

export function takesValue({ required, optional }: Option): boolean {
  return required || optional
}

/** Reads a boolean option, whose value is a string if it came from the environment. A missing value counts as false. */
export function isYes(value: boolean | string | undefined): boolean {
  return value !== undefined && value !== false
}

const millisecondsPerUnit: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
}

/** Parses a Go duration such as `500ms`, `10s` or `1h30m` to milliseconds. */
export function parseTime(text: string): number {
  const parts = [...text.matchAll(/(\d+(?:\.\d+)?)(ns|us|µs|ms|s|m|h)/g)]
  if (parts.length === 0 || parts.map(([part]) => part).join('') !== text)
    throw new UsageError(`${text} is not a duration: expected a value such as 500ms, 10s or 2m`)

  return parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (millisecondsPerUnit[unit] ?? 0), 0)
}

/** Returns a parser for integers from `least` to `greatest`, inclusive. */
export function integerIn(least: number, greatest: number): (text: string) => number {
  return (text) => {
    const value = Number(text)
    if (!/^-?\d+$/.test(text) || !Number.isSafeInteger(value) || value < least || value > greatest) {
      throw new InvalidArgumentError(`Expected an integer from ${least} to ${greatest}.`)
    }
    return value
  }
}

/** A number above 0. */
export function positiveNumber(text: string): number {
  const value = Number(text)
  if (text.trim() === '' || !Number.isFinite(value) || value <= 0)
    throw new InvalidArgumentError('Expected a number above 0.')
  return value
}

type Environment = Readonly<Record<string, string | undefined>>

/** Checks Synod's variables in the environment before commander reads them. Throws a `UsageError`. */
export function checkEnvironment(environment: Environment, root: Command): void {
  const options = optionsOf(root)
  refuseUnknownVariables(environment, options)
  for (const option of options) detachUnusedVariable(option, environment)
}

/** A cluster that silently starts with a default is worse than one that does not start. */
function refuseUnknownVariables(environment: Environment, options: readonly Option[]): void {
  const known = new Set(options.flatMap(({ envVar }) => envVar ?? [])).add(defaultDataDirVariable)
  for (const [name, value = ''] of Object.entries(environment)) {
    if (!name.startsWith(prefix) || known.has(name) || isServiceLink(name, value)) continue

    // Compare without the common prefix, which would make all short names look similar.
    const byShortName = new Map([...known].map((variable) => [variable.slice(prefix.length), variable]))
    const suggestion = byShortName.get(closest(name.slice(prefix.length), byShortName.keys()) ?? '')
    const hint =
      suggestion === undefined ? 'see `synod <command> --help` for the known ones' : `did you mean ${suggestion}?`
    throw new UsageError(`the environment variable ${name} is unknown: ${hint}`)
  }
}

/** Keeps commander from reading a variable that is present, but must not set this option. */
function detachUnusedVariable(option: Option, environment: Environment): void {
  const { envVar, negate } = option
  const value = envVar === undefined ? undefined : environment[envVar]
  if (envVar === undefined || value === undefined) return

  // As in etcd, an empty variable sets nothing.
  if (value === '' || isServiceLink(envVar, value)) delete option.envVar
  if (value === '' || takesValue(option)) return

  const isOn = yesOrNo(value)
  if (isOn === undefined) throw new UsageError(`${envVar} is ${JSON.stringify(value)}: expected true or false`)
  // A boolean has two options, `--flag` and `--no-flag` (`negate`), that read the same variable.
  // commander sets an option if its variable has any value, so detach the option that contradicts the value.
  if (isOn === negate) delete option.envVar
}

/** Whether each of Synod's variables in the environment belongs to one of the commands under `root`. */
export function coversEnvironment(environment: Environment, root: Command): boolean {
  const isKnown = (name: string): boolean =>
    name === defaultDataDirVariable || optionsOf(root).some(({ envVar }) => envVar === name)
  return Object.keys(environment).every((name) => !name.startsWith(prefix) || isKnown(name))
}

/**
 * Whether Kubernetes has set this variable, rather than the operator. It describes every service of a namespace to its
 * pods in variables that begin with the service's name: `SYNOD_CLIENT_PORT=tcp://10.0.0.7:2379` describes the service
 * `synod-client`.
 */
export function isServiceLink(name: string, value: string): boolean {
  if (/_SERVICE_(HOST|PORT(_\w+)?)$/.test(name) || /_PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$/.test(name))
    return true
  return name.endsWith('_PORT') && /^(tcp|udp|sctp):\/\//.test(value)
}

/** The options of a command and of all its subcommands. */
function optionsOf(command: Command): Option[] {
  return [...command.options, ...command.commands.flatMap(optionsOf)]
}

/** Maps commander's errors to Synod's exit code for usage errors. Help and version exit with 0. */
export function exitCodeOf(commanderCode: number): number {
  return commanderCode === 0 ? exitCodes.ok : exitCodes.usage
}
