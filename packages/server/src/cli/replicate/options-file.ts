import { checkArchiveOptions, type ArchiveOptions } from 'synod/internal/replicate/archive/restore'
import { messageOf, UsageError } from '../../base/exit.ts'
import { moduleOf } from '../../study/simulate/protocol-file.ts'

/** Loads the option `archive` for `--options FILE`, from the module's export `options`, or from its default export. */
export async function loadArchiveOptions(file: string): Promise<ArchiveOptions> {
  const exported = await moduleOf(file)
  const options = (exported['options'] ?? exported['default']) as { readonly archive?: ArchiveOptions } | undefined

  const archive = options?.archive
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
