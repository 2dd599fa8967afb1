import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join, relative, sep } from 'node:path'

/** A source that a map names, but that its package lacks. Both paths are relative to the package's folder. */
interface MissingSource {
  readonly map: string
  readonly source: string
}

/** Finds the sources that the maps under a package's `dist` name, but that do not exist or lie outside the package. */
export function missingSources(packageFolder: string): MissingSource[] {
  const builtFiles = readdirSync(join(packageFolder, 'dist'), { recursive: true, encoding: 'utf8' })
  const maps = builtFiles.filter((file) => file.endsWith('.map')).map((file) => join('dist', file))

  const isInPackage = (source: string): boolean =>
    !source.startsWith(`..${sep}`) && existsSync(join(packageFolder, source))

  return maps.flatMap((map) => {
    const missing = sourcesOf(packageFolder, map).filter((source) => !isInPackage(source))
    return missing.map((source) => ({ map, source }))
  })
}

function sourcesOf(packageFolder: string, map: string): string[] {
  const path = join(packageFolder, map)
  const { sources } = JSON.parse(readFileSync(path, 'utf8')) as { readonly sources: readonly string[] }

  return sources.map((source) => relative(packageFolder, join(dirname(path), source)))
}

/** Deletes what was compiled from a file that has since been moved or removed. The compiler leaves that behind. */
export function removeStaleOutput(packageFolder: string): void {
  const mapExtension = '.d.ts.map'
  const staleMaps = missingSources(packageFolder).filter(({ map }) => map.endsWith(mapExtension))

  for (const { map } of staleMaps) {
    const stem = join(packageFolder, map.slice(0, -mapExtension.length))
    for (const extension of ['.js', '.d.ts', mapExtension]) rmSync(`${stem}${extension}`, { force: true })
  }
}
