import { isPlainObject } from 'synod/internal/core'
import { checkArchiveOptions, type ArchiveOptions } from 'synod/internal/replicate/archive/restore'
import { messageOf, UsageError } from '../../base/exit.ts'
import { readText } from '../../base/input.ts'
import { moduleOf } from '../../study/simulate/protocol-file.ts'

/** Loads the members' options for `--options FILE`: JSON, or a module's export `options`, or its default export. */
export async function loadOptions(file: string): Promise<Readonly<Record<string, unknown>>> {
  if (/\.json$/i.test(file)) return optionsInJson(file)

  const exported = await moduleOf(file)
  const options = exported['options'] ?? exported['default']

  if (typeof options !== 'object' || options === null)
    throw new UsageError(`--options: ${file} must export an object, as \`options\` or as its default`)
  return options as Readonly<Record<string, unknown>>
}

function optionsInJson(file: string): Readonly<Record<string, unknown>> {
  const text = readText(file, `--options ${file}`)

  let options: unknown
  try {
    options = JSON.parse(text)
  } catch (error) {
    // The parser's message may quote a secret.
    const position = /\(line \d+ column \d+\)/.exec(messageOf(error))?.[0] ?? ''
    throw new UsageError(`--options: ${file} is not valid JSON ${position}`.trimEnd())
  }

  if (!isPlainObject(options)) throw new UsageError(`--options: ${file} must contain an object`)
  return options
}

/** Like `loadOptions`, for the commands that need only the option `archive`. */
export async function loadArchiveOptions(file: string): Promise<ArchiveOptions> {
  const { archive } = (await loadOptions(file)) as { readonly archive?: ArchiveOptions }
  if (archive === undefined)
    throw new UsageError(
      `--options: ${file} must export an object with the field \`archive\`, as \`options\` or as its default`,
    )

  try {
    checkArchiveOptions(archive)
  } catch (cause) {
    throw new UsageError(`--options: ${messageOf(cause)}`, { cause })
  }
  return archive
}
