import { existsSync, realpathSync } from 'node:fs'
import { hostname } from 'node:os'
import { basename, dirname } from 'node:path'
import { warning, type Finding } from '../finding.ts'
import { readDeploymentFile } from './deployment.ts'
import { dropInsOf, findUnit } from './unit-lookup.ts'

// Parses systemd's units, so that `synod doctor --etcd` can see how etcd is started. See systemd.unit(5) and
// systemd.syntax(7). A "drop-in" is a file NAME.service.d/*.conf that adds to a unit or overrides its settings.

/** The section [Service] of a unit and its drop-ins. */
export class UnitFile {
  readonly name: string
  /** The unit's own file, and then its drop-ins in the order in which they apply. */
  readonly files: readonly string[]
  /** Warnings about lines that systemd would ignore. */
  readonly findings: Finding[] = []
  /** The specifiers, such as `%U`, that `expand` could not replace. */
  readonly unknownSpecifiers: Set<string> = new Set()
  /** The values of each setting in [Service], in order. */
  private readonly settings = new Map<string, string[]>()

  /**
   * Reads the unit at `path`. `folders` are the places where systemd looks for units. `requestedName` is the name under
   * which its file and drop-ins are looked up.
   *
   * If the file is in one of them, the unit is installed, and is read as systemd would read it: a file of the same name
   * in an earlier folder takes precedence, and the drop-ins of all folders apply. Any other file is a copy that the
   * user wants checked, so only the drop-ins beside it apply.
   */
  constructor(path: string, folders: readonly string[], requestedName: string = basename(path)) {
    // A copy may have any file name. If that is not a unit's name, assume etcd's usual one.
    this.name = requestedName.endsWith('.service') ? requestedName : 'etcd.service'

    const unitFolder = realpathSync(dirname(path))
    const isInstalled = folders.some((folder) => existsSync(folder) && realpathSync(folder) === unitFolder)
    const mainFile = isInstalled ? (findUnit(requestedName, folders) ?? path) : path
    this.files = [mainFile, ...dropInsOf(requestedName, isInstalled ? folders : [unitFolder])]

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
    const known = specifiersFor(this.name)
    return text.replaceAll(/%([a-z%])/gi, (specifier, letter: string) => {
      if (known[letter] === undefined) this.unknownSpecifiers.add(specifier)
      return known[letter] ?? specifier
    })
  }

  /** Adds the file's [Service] settings to those read so far, and warns of lines that are probably mistakes. */
  private read(file: string): void {
    let section = ''
    for (const { line, lineNumber } of logicalLines(readDeploymentFile(file))) {
      const isSectionHeader = /^\[.*\]$/.test(line)
      const [, key, value = ''] = /^([A-Z][\w-]*)\s*=\s*(.*)/.exec(line) ?? []

      if (isSectionHeader) {
        section = line
      } else if (key !== undefined && section === '[Service]') {
        // An empty value resets the setting.
        this.settings.set(key, value === '' ? [] : [...this.all(key), value])
      } else if (line !== '' && isMistake(key, section)) {
        const found = `${file}, line ${lineNumber} is not a setting of its section, so systemd and this check ignore it`
        this.findings.push(warning('file', found, 'correct or remove the line'))
      }
    }
  }
}

/** The values of the specifiers in a unit of this name, by their letters, as listed in systemd.unit(5). */
function specifiersFor(unitName: string): Record<string, string | undefined> {
  // For `etcd@a.service`, the stem is `etcd@a`, the prefix is `etcd`, and the instance is `a`.
  const stem = unitName.replace(/\.service$/, '')
  const [prefix, instance] = stem.split('@')
  // An ordinary unit has an empty instance. For a template such as `etcd@.service`, the instance is unknown.
  const isTemplate = instance === ''

  const names = { n: unitName, N: stem, p: prefix, i: isTemplate ? undefined : (instance ?? '') }
  const systemPaths = { S: '/var/lib', E: '/etc', C: '/var/cache', L: '/var/log', t: '/run' }
  const host = { H: hostname(), l: hostname().split('.')[0] }
  return { ...names, ...systemPaths, ...host, '%': '%' }
}

/**
 * Judges a line that is not a setting in [Service]. Other sections have settings of their own, which are fine. But it
 * is a mistake if the line is not a setting (it has no `key`), comes before any section, or clearly belongs in
 * [Service].
 */
function isMistake(key: string | undefined, section: string): boolean {
  return key === undefined || section === '' || /^(Exec|Environment)/.test(key)
}

/**
 * Drops comments, and joins each line that ends in a backslash with the next. A joined line has its last part's number.
 */
function logicalLines(text: string): { readonly line: string; readonly lineNumber: number }[] {
  const lines = []
  let earlierParts = ''
  // The added newline completes a last line that ends in a backslash.
  for (const [i, written] of `${text}\n`.split('\n').entries()) {
    const isComment = /^\s*[#;]/.test(written)
    if (isComment) continue

    // A doubled backslash is a literal one, and does not continue the line.
    const isContinued = written.replaceAll('\\\\', '').endsWith('\\')
    if (isContinued) {
      earlierParts += `${written.slice(0, -1)} `
    } else {
      lines.push({ line: (earlierParts + written).trim(), lineNumber: i + 1 })
      earlierParts = ''
    }
  }
  return lines
}
