import { existsSync, readdirSync, realpathSync } from 'node:fs'
import { hostname } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { warning, type Finding } from '../finding.ts'
import { readDeploymentFile } from './deployment.ts'

// Parses systemd's units, so that `synod doctor --etcd` can see how etcd is started. See systemd.unit(5) and
// systemd.syntax(7). A "drop-in" is a file NAME.service.d/*.conf that adds to a unit or overrides its settings.

/** In order of precedence. `systemctl set-property` writes to the first. */
export const systemUnitFolders: readonly string[] = [
  '/etc/systemd/system.control',
  ...['/etc', '/run', '/usr/local/lib', '/usr/lib', '/lib'].map((root) => `${root}/systemd/system`),
]

/** Returns the path of the unit, or else of its template. */
export function findUnit(name: string, folders: readonly string[]): string | undefined {
  const paths = [name, templateOf(name)].flatMap((unit) => folders.map((folder) => join(folder, unit)))
  return paths.find(existsSync)
}

/** The template of `etcd@a.service` is `etcd@.service`. Any other name is returned unchanged. */
function templateOf(name: string): string {
  return name.replace(/@.*\./, '@.')
}

/** The section [Service] of a unit and its drop-ins. */
export class UnitFile {
  readonly name: string
  /** The unit's own file, and then its drop-ins in the order in which they apply. */
  readonly files: readonly string[]
  readonly findings: Finding[] = []
  /** The specifiers that `expand` has met and does not know. */
  readonly unknownSpecifiers: Set<string> = new Set()
  /** The values of each setting in [Service], in order. */
  private readonly settings = new Map<string, string[]>()

  /** A file outside `folders` is a copy, to which the installed drop-ins do not apply. */
  constructor(path: string, folders: readonly string[], name: string = basename(path)) {
    this.name = name.endsWith('.service') ? name : 'etcd.service'
    const unitFolder = realpathSync(dirname(path))
    const isInstalled = folders.some((folder) => existsSync(folder) && realpathSync(folder) === unitFolder)
    const main = isInstalled ? (findUnit(name, folders) ?? path) : path
    this.files = [main, ...dropInsOf(name, isInstalled ? folders : [unitFolder])]

    for (const file of this.files) this.read(file)
  }

  /** The values of a setting since the last empty one, which resets it. */
  all(key: string): readonly string[] {
    return this.settings.get(key) ?? []
  }

  last(key: string): string | undefined {
    return this.all(key).at(-1)
  }

  /** Replaces systemd's specifiers, such as `%H` for the host name. An unknown one is kept, and recorded. */
  expand(text: string): string {
    const stem = this.name.replace(/\.service$/, '')
    const [prefix, instance] = stem.split('@')
    // A template such as `etcd@.service` does not say what its instance (%i) is. An ordinary unit has an empty one.
    const names = { n: this.name, N: stem, p: prefix, i: instance === '' ? undefined : (instance ?? '') }
    const folders = { S: '/var/lib', E: '/etc', C: '/var/cache', L: '/var/log', t: '/run' }
    const host = { H: hostname(), l: hostname().split('.')[0] }
    const known: Record<string, string | undefined> = { ...names, ...folders, ...host, '%': '%' }

    return text.replaceAll(/%([a-z%])/gi, (specifier, letter: string) => {
      if (known[letter] === undefined) this.unknownSpecifiers.add(specifier)
      return known[letter] ?? specifier
    })
  }

  private read(file: string): void {
    let section = ''
    // The earlier parts of a line that backslashes continue.
    let continued = ''
    for (const [i, written] of `${readDeploymentFile(file)}\n`.split('\n').entries()) {
      const isComment = /^\s*[#;]/.test(written)
      if (isComment) continue
      // A doubled backslash is a literal one, and does not continue the line.
      const isContinued = written.replaceAll('\\\\', '').endsWith('\\')
      if (isContinued) {
        continued += `${written.slice(0, -1)} `
        continue
      }

      const line = (continued + written).trim()
      continued = ''
      const [, key, value = ''] = /^([A-Z][\w-]*)\s*=\s*(.*)/.exec(line) ?? []
      const isSectionHeader = /^\[.*\]$/.test(line)
      // Other sections have their own settings, which are skipped silently. But warn of a line that is no setting, that
      // comes before any section, or that clearly belongs in [Service].
      const isMisplaced = key === undefined || section === '' || /^(Exec|Environment)/.test(key)
      if (isSectionHeader) section = line
      else if (key !== undefined && section === '[Service]')
        this.settings.set(key, value === '' ? [] : [...this.all(key), value])
      else if (line !== '' && isMisplaced) {
        const found = `${file}, line ${i + 1} is not a setting of its section, so systemd and this check ignore it`
        this.findings.push(warning('file', found, 'correct or remove the line'))
      }
    }
  }
}

/** Drop-ins apply in the order of their names. Of two with the same name, only the first that is found counts. */
function dropInsOf(name: string, folders: readonly string[]): string[] {
  const units = [name, templateOf(name), 'service']
  const directories = units.flatMap((unit) => folders.map((folder) => join(folder, `${unit}.d`)))

  // In reverse, so that an earlier directory overwrites a later one's file.
  const pathByName = new Map<string, string>()
  for (const directory of directories.filter(existsSync).toReversed()) {
    for (const file of readdirSync(directory))
      if (/^[^.].*\.conf$/.test(file)) pathByName.set(file, join(directory, file))
  }
  return [...pathByName].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, path]) => path)
}

/** A part of a word: in double quotes, in single quotes, or unquoted. Each alternative captures its contents. */
const wordPart = /"((?:[^"\\]|\\.)*)"?|'((?:[^'\\]|\\.)*)'?|((?:[^\s"'\\]|\\.?)+)/gs
const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', s: ' ', t: '\t' }

/** Splits text at spaces, except within quotes, and replaces escape sequences. */
export function splitWords(text: string): string[] {
  const words = text.match(new RegExp(`(?:${wordPart.source})+`, 'gs')) ?? []
  return words.map((word) => {
    const unquoted = word.replaceAll(wordPart, '$1$2$3')
    return unquoted.replaceAll(/\\(x[\da-fA-F]{2}|.)/gs, (_, code: string) => unescaped(code))
  })
}

/** `code` is what follows a backslash: one character, or a hexadecimal byte such as `x41`. */
function unescaped(code: string): string {
  if (code.length > 1) return String.fromCodePoint(Number(`0${code}`)) // `x41` becomes the number 0x41.
  return escapes[code] ?? code
}
