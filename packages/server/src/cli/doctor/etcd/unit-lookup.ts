import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'

// Finds the files of a systemd unit, as systemd.unit(5) describes. A "drop-in" is a file NAME.service.d/*.conf that
// adds to a unit or overrides its settings.

/** Where systemd looks for units, in order of precedence. */
export const systemUnitFolders: readonly string[] = [
  '/etc/systemd/system.control',
  ...['/etc', '/run', '/usr/local/lib', '/usr/lib', '/lib'].map((root) => `${root}/systemd/system`),
]

/** Returns the path of the unit in the first folder that has it. Failing that, it looks for the unit's template. */
export function findUnit(name: string, folders: readonly string[]): string | undefined {
  const paths = [name, templateOf(name)].flatMap((unit) => folders.map((folder) => join(folder, unit)))
  return paths.find(existsSync)
}

/** The template of `etcd@a.service` is `etcd@.service`. Any other name is returned unchanged. */
function templateOf(name: string): string {
  return name.replace(/@.*\./, '@.')
}

/** Drop-ins apply in the order of their names. Of two with the same name, only the first that is found counts. */
export function dropInsOf(name: string, folders: readonly string[]): string[] {
  // The drop-ins in `service.d` apply to all services.
  const units = [name, templateOf(name), 'service']
  const dropInFolders = units.flatMap((unit) => folders.map((folder) => join(folder, `${unit}.d`)))

  // Go through the folders in reverse, so that a file from an earlier folder replaces its namesake in the map.
  const pathByName = new Map<string, string>()
  for (const folder of dropInFolders.filter(existsSync).toReversed()) {
    for (const file of readdirSync(folder)) if (/^[^.].*\.conf$/.test(file)) pathByName.set(file, join(folder, file))
  }
  return [...pathByName].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, path]) => path)
}
