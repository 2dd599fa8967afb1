import { existsSync, readdirSync, realpathSync } from 'node:fs'
import { hostname } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { warning, type Finding } from '../finding.ts'
import { readDeploymentFile } from './deployment.ts'

// The syntax of systemd's units: see systemd.unit(5) and systemd.syntax(7).

/** In order of precedence. `systemctl set-property` writes to the first. */
export const systemUnitFolders: readonly string[] = [
  '/etc/systemd/system.control',
  ...['/etc', '/run', '/usr/local/lib', '/usr/lib', '/lib'].map((root) => `${root}/systemd/system`),
]

export function findUnit(name: string, folders: readonly string[]): string | undefined {
  return [name, templateOf(name)].flatMap((one) => folders.map((folder) => join(folder, one))).find(existsSync)
}

function templateOf(name: string): string {
  return name.replace(/@.*\./, '@.')
}

/** The section [Service] of a unit and its drop-ins. */
export class UnitFile {
  readonly name: string
  readonly files: readonly string[]
  readonly findings: Finding[] = []
  /** The specifiers that `expand` has met and does not know. */
  readonly unknownSpecifiers: Set<string> = new Set()
  private readonly settings = new Map<string, string[]>()

  /** A file outside `folders` is a copy, to which the installed drop-ins do not apply. */
  constructor(path: string, folders: readonly string[], name: string = basename(path)) {
    this.name = name.endsWith('.service') ? name : 'etcd.service'
    const own = realpathSync(dirname(path))
    const isInstalled = folders.some((folder) => existsSync(folder) && realpathSync(folder) === own)
    const main = isInstalled ? (findUnit(name, folders) ?? path) : path
    this.files = [main, ...dropInsOf(name, isInstalled ? folders : [own])]
    for (const file of this.files) this.read(file)
  }

  /** The values of a setting since the last empty one, which resets it. */
  all(key: string): readonly string[] {
    return this.settings.get(key) ?? []
  }

  last(key: string): string | undefined {
    return this.all(key).at(-1)
  }

  /** Replaces specifiers such as `%H`. */
  expand(text: string): string {
    const stem = this.name.replace(/\.service$/, '')
    const [prefix, instance] = stem.split('@')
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
    let [section, continued] = ['', '']
    for (const [i, written] of `${readDeploymentFile(file)}\n`.split('\n').entries()) {
      if (/^\s*[#;]/.test(written)) continue
      if (written.replaceAll('\\\\', '').endsWith('\\')) {
        continued += `${written.slice(0, -1)} `
        continue
      }
      const line = (continued + written).trim()
      continued = ''
      const [, key, value = ''] = /^([A-Z][\w-]*)\s*=\s*(.*)/.exec(line) ?? []
      if (/^\[.*\]$/.test(line)) section = line
      else if (key !== undefined && section === '[Service]')
        this.settings.set(key, value === '' ? [] : [...this.all(key), value])
      else if (line !== '' && (key === undefined || section === '' || /^(Exec|Environment)/.test(key))) {
        const found = `${file}, line ${i + 1} is not a setting of its section, so systemd and this check ignore it`
        this.findings.push(warning('file', found, 'correct or remove the line'))
      }
    }
  }
}

/** Drop-ins apply in the order of their names. Of two with the same name, only the first that is found counts. */
function dropInsOf(name: string, folders: readonly string[]): string[] {
  const places = [name, templateOf(name), 'service'].flatMap((one) => folders.map((at) => join(at, `${one}.d`)))
  const files = new Map<string, string>()
  for (const place of places.filter(existsSync).toReversed())
    for (const file of readdirSync(place)) if (/^[^.].*\.conf$/.test(file)) files.set(file, join(place, file))
  return [...files].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, path]) => path)
}

const wordPart = /"((?:[^"\\]|\\.)*)"?|'((?:[^'\\]|\\.)*)'?|((?:[^\s"'\\]|\\.?)+)/gs
const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', s: ' ', t: '\t' }

/** Splits text at spaces, except within quotes, and replaces escape sequences. */
export function splitWords(text: string): string[] {
  return (text.match(new RegExp(`(?:${wordPart.source})+`, 'gs')) ?? []).map((word) =>
    word
      .replaceAll(wordPart, '$1$2$3')
      .replaceAll(/\\(x[\da-fA-F]{2}|.)/gs, (_, code: string) =>
        code.length > 1 ? String.fromCodePoint(Number(`0${code}`)) : (escapes[code] ?? code),
      ),
  )
}
