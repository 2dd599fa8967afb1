import { InvalidArgumentError } from 'commander'
import { integerIn } from '../../config/options.ts'
import type { Setting } from '../../config/options.ts'

// The kinds of flags that several subcommands of `synod chain attack` have. `fallback` is the default value, and
// `environment: false` means that the flag cannot be set through an environment variable.

/** A flag that takes an integer from 1 to `max`. */
export function countFlag(
  name: string,
  description: string,
  { fallback, max }: { fallback: number; max: number },
): Setting {
  return {
    flag: `--${name}`,
    argument: 'count',
    fallback,
    parse: integerIn(1, max),
    description,
    environment: false,
  }
}

/** The attacker's share of the hash power. */
export function shareFlag({ fallback }: { fallback: number }): Setting {
  return {
    flag: '--share',
    argument: 'part',
    fallback,
    parse: between(0, 0.49),
    description: "Attacker's fraction of the hash power, below 0.5 (from there, every attack succeeds)",
    environment: false,
  }
}

/** The two flags of an attack that is measured by random trials: their number, such as `--races`, and the seed. */
export function samplingFlags(unit: string, { fallback, min = 1000 }: { fallback: number; min?: number }): Setting[] {
  return [
    {
      flag: `--${unit}`,
      argument: 'count',
      fallback,
      parse: integerIn(min, 1_000_000_000),
      description: `Number of ${unit} to simulate; more give a more precise result`,
      environment: false,
    },
    {
      flag: '--seed',
      argument: 'number',
      fallback: 1,
      parse: integerIn(0, 0xffff_ffff),
      description: 'Seed for the random numbers',
      environment: false,
    },
  ]
}

/** Returns a parser for a number in this range. */
export function between(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text)
    // `Number` would read an empty string as 0.
    const isInRange = text.trim() !== '' && value >= min && value <= max
    if (!isInRange) throw new InvalidArgumentError(`Expected a number from ${min} to ${max}.`)
    return value
  }
}
