import { InvalidArgumentError, Option } from 'commander'
import type { Command } from 'commander'
import { exitCodes, UsageError } from '../base/exit.ts'

// Builds the options of commander, our command-line parser, from declared settings, and parses their values. All
// commands use this file, so that flags, booleans and `SYNOD_…` variables behave alike everywhere.

/** A setting that can be given as a flag or a `SYNOD_…` environment variable. The flag takes precedence. */
export interface Setting {
  readonly flag: string
  /** One letter, as in `-w`. */
  readonly short?: string
  /** The name of the flag's value in the help. A flag without one is a boolean. */
  readonly argument?: string
  /** The value may be omitted, which means true. Like a boolean, such a flag also has a `--no-…` form. */
  readonly mayOmitArgument?: boolean
  readonly description: string
  /** The default value. */
  readonly fallback?: string | number
  /** `earlier` is the default, or the previous value if the flag is repeated. */
  readonly parse?: (text: string, earlier?: unknown) => string | number | boolean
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
  /** It may be given several times. Its value is then the list of all arguments. */
  readonly repeatable?: boolean
  /** The help does not list it. */
  readonly hidden?: boolean
  /** The command cannot run without it. */
  readonly required?: boolean
}

/** The prefix of Synod's variables in the environment. */
export const variablePrefix = 'SYNOD_'

/** `--listen-client-urls` is `SYNOD_LISTEN_CLIENT_URLS`. */
export function environmentName(flag: string): string {
  return `${variablePrefix}${flag.replace(/^--/, '').replaceAll('-', '_').toUpperCase()}`
}

/** Adds the settings to a command. Each is found in the command's options under its camelCase name. */
export function addSettings(command: Command, settings: readonly Setting[]): Command {
  for (const setting of settings) {
    const { flag, short, argument, description, fallback, parse, choices, environment, required, hidden } = setting
    const names = short === undefined ? flag : `${short}, ${flag}`
    const placeholder = setting.mayOmitArgument === true ? `[${argument}]` : `<${argument}>`
    const option = new Option(argument === undefined ? names : `${names} ${placeholder}`, description)

    if (setting.independent === true) option.negate = false
    if (required === true) option.makeOptionMandatory()
    if (hidden === true) option.hideHelp()
    if (environment !== false) option.env(environmentName(flag))
    if (fallback !== undefined) option.default(fallback)
    if (choices !== undefined) option.choices([...choices])
    if (parse !== undefined) option.argParser(parse)
    if (setting.repeatable === true)
      option.argParser((text, earlier: string[] | undefined) => [...(earlier ?? []), text])

    command.addOption(option)
    // A boolean flag also gets a `--no-…` form, unless it is such a form itself (`negate`).
    if (!option.required && !option.negate) command.addOption(negatedOption(option))
  }
  return command
}

/** The hidden `--no-…` form of a boolean flag. `--flag=false` and a false environment variable are mapped to it. */
function negatedOption({ long, envVar, optional: readsFalseItself }: Option): Option {
  const option = new Option(`--no-${(long ?? '').slice('--'.length)}`).hideHelp()
  return envVar === undefined || readsFalseItself ? option : option.env(envVar)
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
 * true, because a variable that says false never sets the option: `checkEnvironment` prevents that.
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

/** The options of a command and of all its subcommands. */
export function optionsOf(command: Command): Option[] {
  return [...command.options, ...command.commands.flatMap(optionsOf)]
}

/** Maps commander's errors to Synod's exit code for usage errors. Help and version exit with 0. */
export function exitCodeOf(commanderCode: number): number {
  return commanderCode === 0 ? exitCodes.ok : exitCodes.usage
}
