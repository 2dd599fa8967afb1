import { InvalidArgumentError, Option } from 'commander'
import type { Command } from 'commander'
import { exitCodes, UsageError } from '../base/exit.ts'
import { closest } from '../base/suggestions.ts'

// Builds the options of commander, our command-line parser, from declared settings, and parses their values. All
// commands use this file, so that flags, booleans and `SYNOD_…` variables behave alike everywhere.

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
  /**
   * commander takes a flag named `--no-x` for the opposite of `--x`. Set this if it is a setting in its own right. Its
   * value is then the option `noX`.
   */
  readonly independent?: boolean
  /** The help does not list it. */
  readonly hidden?: boolean
  /** The command cannot run without it. */
  readonly required?: boolean
}

/** The prefix of Synod's variables in the environment. */
const variablePrefix = 'SYNOD_'

/** The only variable without a flag. The container image sets it. */
export const defaultDataDirVariable = 'SYNOD_DEFAULT_DATA_DIR'

/** `--listen-client-urls` is `SYNOD_LISTEN_CLIENT_URLS`. */
export function environmentName(flag: string): string {
  return `${variablePrefix}${flag.replace(/^--/, '').replaceAll('-', '_').toUpperCase()}`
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
    // A boolean flag also gets a `--no-…` form, unless it is such a form itself (`negate`).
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
  const flagsEnd = argv.includes('--') ? argv.indexOf('--') : argv.length

  return argv.map((word, i) => {
    const [, flag = '', value = ''] = /^(--[a-z-]+)=(.+)$/.exec(word) ?? []
    if (i >= flagsEnd || !booleanFlags.has(flag)) return word

    const isOn = yesOrNo(value)
    if (isOn === undefined) return word
    return isOn ? flag : flag.replace('--', '--no-')
  })
}

/** Whether the flag is followed by a value, as opposed to being a boolean. */
export function takesValue({ required: needsValue, optional: mayHaveValue }: Option): boolean {
  return needsValue || mayHaveValue
}

/**
 * Reads a boolean option. If an environment variable has set the option, its value is a string. Any string counts as
 * true, because a variable that says false never sets the option: `checkEnvironment`, below, prevents that.
 */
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
  const coversWholeText = parts.map(([part]) => part).join('') === text
  if (parts.length === 0 || !coversWholeText)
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

/**
 * Prepares the commands under `root` for reading Synod's variables. Throws a `UsageError` for an unknown variable or an
 * invalid boolean, and disconnects options from the variables that must not set them.
 */
export function checkEnvironment(environment: Environment, root: Command): void {
  const options = optionsOf(root)
  refuseUnknownVariables(environment, options)
  for (const option of options) detachUnusedVariable(option, environment)
}

/**
 * A misspelled variable is an error: a cluster that silently starts with a default is worse than one that does not
 * start.
 */
function refuseUnknownVariables(environment: Environment, options: readonly Option[]): void {
  const known = new Set(options.flatMap(({ envVar }) => envVar ?? [])).add(defaultDataDirVariable)
  for (const [name, value = ''] of Object.entries(environment)) {
    if (!name.startsWith(variablePrefix) || known.has(name) || isServiceLink(name, value)) continue

    // Compare without the common prefix, which would make all short names look similar.
    const byShortName = new Map([...known].map((variable) => [variable.slice(variablePrefix.length), variable]))
    const suggestion = byShortName.get(closest(name.slice(variablePrefix.length), byShortName.keys()) ?? '')
    const hint =
      suggestion === undefined ? 'see `synod <command> --help` for the known ones' : `did you mean ${suggestion}?`
    throw new UsageError(`the environment variable ${name} is unknown: ${hint}`)
  }
}

/**
 * commander sets an option whenever the variable named in `option.envVar` exists, whatever its value. Where that would
 * be wrong, this deletes `envVar`.
 */
function detachUnusedVariable(option: Option, environment: Environment): void {
  const { envVar, negate } = option
  const value = envVar === undefined ? undefined : environment[envVar]
  if (envVar === undefined || value === undefined) return

  // As in etcd, an empty variable sets nothing.
  if (value === '') {
    delete option.envVar
    return
  }

  // Neither does a variable that Kubernetes has set, and that only happens to have the name of one of ours.
  if (isServiceLink(envVar, value)) delete option.envVar

  // The rest concerns only boolean flags.
  if (takesValue(option)) return

  const isOn = yesOrNo(value)
  if (isOn === undefined) throw new UsageError(`${envVar} is ${JSON.stringify(value)}: expected true or false`)

  // A boolean has two options that read the same variable: `--flag`, and `--no-flag`, for which `negate` is true. Keep
  // only the one that agrees with the value: detach `--no-flag` if the value is true, and `--flag` if it is false.
  if (isOn === negate) delete option.envVar
}

/**
 * Whether each of Synod's variables in the environment belongs to one of the commands under `root`. To start faster,
 * the program first builds only some of its commands. If this is false, it needs the others too, to tell their
 * variables from misspelled ones.
 */
export function coversEnvironment(environment: Environment, root: Command): boolean {
  const isKnown = (name: string): boolean =>
    name === defaultDataDirVariable || optionsOf(root).some(({ envVar }) => envVar === name)
  return Object.keys(environment).every((name) => !name.startsWith(variablePrefix) || isKnown(name))
}

/**
 * Whether Kubernetes has set this variable, rather than the operator. Kubernetes gives each pod variables that describe
 * the services in its namespace, and that begin with the service's name. A service named `synod-client` thus produces
 * variables that look like ours, such as `SYNOD_CLIENT_PORT=tcp://10.0.0.7:2379`.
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
