import { InvalidArgumentError } from 'commander'
import type { Command, Option } from 'commander'
import { isEtcdFlag } from './etcd-flags.ts'
import { UsageError } from '../../base/exit.ts'
import { takesValue, yesOrNo } from '../options.ts'
import { readFlags, readVariables, type Environment, type GivenFlag } from './given-flags.ts'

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
 *
 * For example, `ETCD_NAME=a ETCD_DATA_DIR=/d synod etcd -name b --auto-tls=false` gives the arguments `--data-dir=/d
 * --name=b --no-auto-tls`, and a warning that `ETCD_NAME` is ignored.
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
