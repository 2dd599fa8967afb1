/**
 * The library's messages name the options of `createClient`, and its functions. This rewrites them for the operator of
 * a command, who has set a flag, a variable, or a field in the file of `--options`.
 *
 * @module
 */
import { optionSettings } from './serve-flags.ts'

/** Where options were set. */
export interface Origins {
  /** The flag or variable that has set an option, by the option's path. */
  readonly settings: ReadonlyMap<string, string>
  /** The file of `--options`, and whether it sets an option. */
  readonly file?: { readonly path: string; has(option: string): boolean } | undefined
}

/** Messages leave out the beginning of these paths. */
const fullPaths = new Map([
  ['restore', 'archive.restore'],
  ['from', 'archive.restore.from'],
  ['lineage', 'archive.restore.lineage'],
])

/** The best way to set an option that several flags make up, or that is a secret. */
const preferredNames = new Map([
  ['http.tlsFiles', '--http-cert and --http-key'],
  ['tlsFiles', '--cacert, --cert and --key'],
  ['tls', '--cacert, --cert and --key'],
  ['secret', 'SYNOD_SECRET'],
  ['http.token', 'SYNOD_HTTP_TOKEN'],
  ['http.readOnlyToken', 'SYNOD_HTTP_READ_ONLY_TOKEN'],
  ['http.migrationToken', 'SYNOD_HTTP_MIGRATION_TOKEN'],
  ['http.metricsToken', 'SYNOD_HTTP_METRICS_TOKEN'],
  ['archive', '--archive'],
  ['clients', '--clients-listen'],
])

/** The commands that do the work of the library's functions. */
const commands = new Map([
  ['repairFromPeers', '`synod replicate repair`'],
  ['restoreFromBackup', '`synod replicate import`'],
  ['backupFromDirectory', '`synod replicate backup FILE --data DIRECTORY`'],
  ['skipDamaged', '--skip-damaged of `synod replicate backup FILE --data DIRECTORY`'],
])

/** Returns the place where the option was set, or else the flag that would set it. Undefined if there is neither. */
export function nameOf(option: string, { settings, file }: Origins): string | undefined {
  const path = fullPaths.get(option) ?? option
  const setting = settings.get(path)
  if (setting !== undefined) return setting
  if (file?.has(path) === true) return `\`${path}\` in ${file.path}`

  // An object is named by the settings of its own fields. For `archive`, the URL is enough.
  const isField = (other: string): boolean => other.startsWith(`${path}.`) && !other.includes('.', path.length + 1)
  const fields = [...settings].filter(([other]) => isField(other)).map(([, name]) => name)
  const flag = preferredNames.get(path) ?? optionSettings.find((other) => other.option === path)?.flag
  if (flag === undefined || fields.length === 0) return flag

  return settings.get(`${path}.url`) ?? fields.join(' and ')
}

/** Replaces the names at the start of a message and between backticks. */
export function withOperatorNames(message: string, origins: Origins): string {
  const { file } = origins
  const named = (option: string): string | undefined => nameOf(option, origins)

  // Only the file can have an option that does not exist, and the names that are suggested belong there too.
  const isUnknownOption = /^[\w.]+ has no option `/.test(message)
  if (isUnknownOption && file !== undefined) return `${file.path}: ${message}`

  // A field is named after its object, as in "archive: `keep` must be".
  const withPaths = message
    .replace(/^createClient: /, '')
    .replace(/^createClient has no option /, 'this release has no option ')
    .replace(/^([\w.]+): `(\w+)`(?= must )/, (start, object: string, field: string) =>
      named(`${object}.${field}`) === undefined ? start : `${object}.${field}`,
    )

  // An option at the start is followed by a colon or a verb. An ordinary sentence may begin with the same word.
  return withPaths
    .replaceAll(/`create: '([\d-]+)'`/g, '--create $1')
    .replaceAll(/`restore: \{ (\w+): '?([^'`]*?)'? \}`(?: in `archive`)?/g, '--restore-$1 $2')
    .replaceAll(
      /^([\w.]+)(?=: | needs | must )|`([\w.]+)(?:: true)?`/g,
      (text, first: string | undefined, quoted: string) => commands.get(quoted) ?? named(first ?? quoted) ?? text,
    )
}
