import { registerHooks } from 'node:module'
import type * as Core from '../../packages/synod/src/core/index.ts'

// Lets tests run two releases in one process. A module whose URL ends in this query is a second copy of the package, in
// which the format version is one higher.
const query = '?next-release'

/** Until the returned function is called, a module of the second copy imports other modules of that copy. */
export function isolateNext(): () => void {
  const hooks = registerHooks({
    resolve: (specifier, context, nextResolve) => {
      const isInCopy = context.parentURL?.endsWith(query) === true && specifier.startsWith('.')
      if (!isInCopy) return nextResolve(specifier, context)

      // The source imports its files by their full names, so Node.js need not look for them.
      const url = new URL(specifier, context.parentURL)
      url.search = query
      return { url: url.href, format: 'module-typescript', shortCircuit: true }
    },
  })
  return () => hooks.deregister()
}

/** Loads a second copy of a module in packages/synod. */
export async function importNext<Module>(path: string): Promise<Module> {
  const end = isolateNext()
  try {
    return (await import(`../../packages/synod/${path}${query}`)) as Module
  } finally {
    end()
  }
}

const { formatVersions } = await importNext<typeof Core>('src/core/index.ts')

/** The second copy plays the next release, which has raised the format version. */
export const nextVersion: number = formatVersions.highest + 1
Object.assign(formatVersions, { highest: nextVersion })
