import { extname, sep } from 'node:path'
import { packageFilesIn, packagePath, readPackageFile } from '../base/package-files.ts'

/** The static files of a web page that the command serves, such as the console, by URL path. */
export type Site = ReadonlyMap<string, { readonly type: string; readonly bytes: Uint8Array }>

const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.json': 'application/json; charset=utf-8',
}

/** Forbids external resources, inline code, and framing by other pages. */
export const siteHeaders: Readonly<Record<string, string>> = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cache-control': 'no-cache',
}

/**
 * Loads all files in a folder. There are few, and serving them from memory rules out path traversal. The site is empty
 * if the folder does not exist.
 */
export function siteOf(folder: string): Site {
  return new Map(
    packageFilesIn(folder).map((file) => {
      const relativePath = file.slice(folder.length).split(sep).join('/')
      // A URL path begins with exactly one slash, whether or not `folder` ends with one.
      const urlPath = relativePath.replace(/^\/*/, '/')
      const type = contentTypes[extname(file)] ?? 'application/octet-stream'
      return [urlPath, { type, bytes: readPackageFile(file) }]
    }),
  )
}

const builtSites = new Map<string, Site>()

/** Loads a site from where `npm run build:pages` puts it, and caches it. Returns undefined if it has not been built. */
export function builtSite(name: string): Site | undefined {
  const cached = builtSites.get(name)
  if (cached !== undefined) return cached

  const site = siteOf(packagePath(`dist/${name}/`))
  if (site.size === 0) return undefined

  builtSites.set(name, site)
  return site
}
