import type { Plugin } from 'vite'

/** Vite cuts a path at `#`, as if it were a URL, and would report dozens of missing files. This stops it earlier. */
export function pathCheck(): Plugin {
  return {
    name: 'path-check',
    configResolved({ root }) {
      if (!root.includes('#')) return

      throw new Error(`Vite cannot build ${root}, because the path contains "#". Move the clone to a path without it.`)
    },
  }
}
