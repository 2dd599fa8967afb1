import { checkArchiveOptions, type ArchiveOptions } from 'synod/internal/replicate/archive/restore'
import { messageOf, UsageError } from '../../base/exit.ts'
import { moduleOf } from '../../study/simulate/protocol-file.ts'

/** Loads the members' options for `--options FILE`, from the module's export `options`, or from its default export. */
export async function loadOptions(file: string): Promise<Readonly<Record<string, unknown>>> {
  const exported = await moduleOf(file)
  const options = exported['options'] ?? exported['default']

  if (typeof options !== 'object' || options === null)
    throw new UsageError(`--options: ${file} must export an object, as \`options\` or as its default`)
  return options as Readonly<Record<string, unknown>>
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
