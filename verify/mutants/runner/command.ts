import { parseArgs } from 'node:util'

/** The command line is invalid. The message says why. */
export class UsageError extends Error {
  override readonly name = 'UsageError'
}

/** Runs a command whose options are positive integers, strings or switches, like their defaults, and sets the exit code. */
export async function runCommand<Options extends Record<string, number | string | boolean>>(
  usage: string,
  defaults: Options,
  run: (options: Options, names: readonly string[]) => Promise<number>,
): Promise<void> {
  if (process.argv.includes('--help')) return console.log(usage)

  try {
    const typeOf = (name: string) => (typeof defaults[name] === 'boolean' ? 'boolean' : 'string')
    const options = Object.fromEntries(Object.keys(defaults).map((name) => [name, { type: typeOf(name) } as const]))
    const { values, positionals } = parseArgs({ allowPositionals: true, options })
    const parsed = Object.entries(values).map(
      ([name, text = '']) =>
        [name, typeof defaults[name] === 'number' ? positiveInteger(name, `${text}`) : text] as const,
    )
    process.exitCode = await run({ ...defaults, ...Object.fromEntries(parsed) }, positionals)
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException
    if (!(error instanceof UsageError) && !code.startsWith('ERR_PARSE_ARGS')) throw error

    console.error(`${message}\nUse --help to list the options.`)
    process.exitCode = 2
  }
}

function positiveInteger(name: string, text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new UsageError(`--${name} must be a positive integer, not "${text}"`)
  return Number(text)
}
