import { FileStore, type DirectoryMemory } from './file-store.ts'
import type { S3Options } from './s3/settings.ts'
import { parseStoreUrl } from './store-url.ts'
import type { ArchiveStore } from './store.ts'

/**
 * Opens the store at `url`, without contacting it. Throws a `StoreError` with the code `misconfigured` if the URL is
 * invalid, or if the store needs a package or an environment variable that is missing. With
 * `isBackground`, a server that does not respond cannot keep the process alive.
 */
export async function openStore(
  url: string,
  options: S3Options & { readonly isBackground?: boolean; readonly memory?: DirectoryMemory } = {},
): Promise<ArchiveStore> {
  const location = parseStoreUrl(url)
  if (location.kind === 'file') return new FileStore(location.directory, options.memory)

  // Importing `node:http` also loads all of `fetch`, which a member without S3 should not pay for.
  const { openS3Store } = await import('./s3/s3-store.ts')
  return openS3Store(location, process.env, options)
}
