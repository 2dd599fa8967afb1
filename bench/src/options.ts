import { parseArgs, type ParseArgsConfig } from 'node:util'

/** An invalid command line. */
export class WrongOption extends Error {
  override readonly name = 'WrongOption'
}

/** A benchmark needs a program that is not installed. The message says how to get it. */
export class MissingProgram extends Error {
  override readonly name = 'MissingProgram'
}

/** A program with options. */
export interface Program<Chosen> {
  /** The prefix of error messages. */
  readonly name: string
  readonly usage: string
  /** Throws `WrongOption`. */
  read(args: string[]): Chosen
  /** Returns the exit code. */
  run(chosen: Chosen): Promise<number>
}

/**
 * Runs a program and returns the exit code: 0 after `--help`, 2 for an invalid command line, and otherwise the
 * program's own.
 */
export async function runProgram<Chosen>(program: Program<Chosen>, args: string[]): Promise<number> {
  if (args.includes('--help') || args.includes('-h')) {
    process.stdout.write(program.usage)
    return 0
  }
  let chosen
  try {
    chosen = program.read(args)
  } catch (error) {
    if (!(error instanceof WrongOption)) throw error
    process.stderr.write(`${program.name}: ${error.message}\n\n${program.usage}`)
    return 2
  }
  return program.run(chosen)
}

/** The values of the options, as text. Throws `WrongOption` for an unknown option and for one without its value. */
export function readOptions<const Options extends NonNullable<ParseArgsConfig['options']>>(
  args: string[],
  options: Options,
) {
  try {
    return parseArgs({ args, options }).values
  } catch (error) {
    if (error instanceof TypeError) throw new WrongOption(error.message, { cause: error })
    throw error
  }
}

/** Throws `WrongOption` unless the text is a number above 0. */
export function positive(option: string, text: string): number {
  const number = Number(text)
  if (!(number > 0)) throw new WrongOption(`${option} is ${text}: expected a number above 0`)
  return number
}

/** Throws `WrongOption` unless the text is a positive integer. */
export function positiveInteger(option: string, text: string): number {
  const number = Number(text)
  if (!Number.isSafeInteger(number) || number < 1)
    throw new WrongOption(`${option} is ${text}: expected a positive integer`)
  return number
}

/** Splits a list at its commas. Throws `WrongOption` if it has a name that is not among `known`. */
export function someOf<Name extends string>(option: string, text: string, known: readonly Name[]): Name[] {
  const names = text.split(',') as Name[]
  const unknown = names.find((name) => !known.includes(name))
  if (unknown !== undefined) throw new WrongOption(`${option} names ${unknown}: expected one of ${known.join(', ')}`)
  return names
}
