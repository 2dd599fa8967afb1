import { parseArgs } from 'node:util'
import { targets } from './targets.ts'

export const usage: string = `Feeds edited inputs to decoders. A decoder may throw only its documented error, and its time and memory must be in proportion to the input.

  npm run fuzz -- [TARGET...] [--minutes N | --inputs N] [--seed S] [--input I]

  TARGET       the targets to run; all by default, each for the same time
  --minutes N  the total time, 1 by default; fractions are allowed
  --inputs N   runs N inputs per target instead (fewer for slow targets), so that a seed always gives the same result
  --seed S     determines the inputs; random by default, and printed
  --input I    runs only input I of the seed, to replay a failure

Targets: ${Object.keys(targets).toSorted().join(', ')}
`

/** The command line is invalid. */
export class UsageError extends Error {}

export interface Options {
  readonly names: readonly string[]
  readonly minutes: number
  readonly inputs: number | undefined
  readonly seed: number
  readonly input: number | undefined
}

/** Reads the command line of `npm run fuzz`. Returns undefined for `--help`. */
export function readOptions(args: string[]): Options | undefined {
  const { values, positionals } = parseArgs({
    args: args,
    allowPositionals: true,
    options: {
      minutes: { type: 'string' },
      inputs: { type: 'string' },
      seed: { type: 'string' },
      input: { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    },
  })
  if (values.help === true) return undefined

  const unknown = positionals.find((name) => targets[name] === undefined)
  if (unknown !== undefined) throw new UsageError(`there is no target ${unknown}`)

  const parseNumber = (name: string, text: string, isValid: (value: number) => boolean): number => {
    const value = Number(text)
    if (text === '' || !isValid(value)) throw new UsageError(`--${name} ${text}: invalid or out of range`)
    return value
  }
  const isIndex = (value: number): boolean => Number.isSafeInteger(value) && value >= 0 && value < 2 ** 31
  const input = values.input === undefined ? undefined : parseNumber('input', values.input, isIndex)
  if (input !== undefined && (values.seed === undefined || positionals.length !== 1))
    throw new UsageError('--input needs the --seed and the one target that it was found with')
  if (values.inputs !== undefined && values.minutes !== undefined)
    throw new UsageError('use either --minutes or --inputs')

  return {
    names: positionals.length > 0 ? positionals : Object.keys(targets),
    minutes: parseNumber('minutes', values.minutes ?? '1', (value) => value > 0 && value < 100_000),
    inputs:
      values.inputs === undefined
        ? undefined
        : parseNumber('inputs', values.inputs, (value) => isIndex(value) && value > 0),
    seed: values.seed === undefined ? Math.floor(Math.random() * 2 ** 31) : parseNumber('seed', values.seed, isIndex),
    input,
  }
}
