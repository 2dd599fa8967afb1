import { unknown, warning, type Finding } from '../finding.ts'
import { isSettingVariable, plainDeployment, type EtcdDeployment } from './deployment.ts'
import { splitWords } from './unit-file.ts'

const quotedPart = /'([^']*)'?[ \t]*|"((?:[^"\\]|\\.)*)"?[ \t]*/gs
/** A comment, or a name and a value. Quotes count only at the start of a value, and may span lines. */
const statement = new RegExp(
  String.raw`[#;][^\n]*|(?<name>\S[^=\n]*)(?:=[ \t]*(?<quoted>(?:${quotedPart.source})*)(?<bare>(?:[^\n\\]|\\.)*))?`,
  'gs',
)

/**
 * Reads assignments as `EnvironmentFile=` does (systemd.exec(5)), and reports every line that sets nothing. With
 * `isScript`, it also accepts a shell's `export` and trailing comments. No finding contains a value.
 */
export function readAssignments(
  text: string,
  file: string,
  isScript = false,
): { readonly values: Map<string, string>; readonly findings: Finding[] } {
  const values = new Map<string, string>()
  const findings: Finding[] = []
  let [line, counted] = [1, 0]
  const report = (what: string, advice: string): void =>
    void findings.push(warning('file', `${file}, line ${line} ${what}`, advice))
  for (const { index, groups } of text.matchAll(statement)) {
    for (; counted < index; counted++) if (text[counted] === '\n') line++
    const { name: written, quoted = '', bare } = groups ?? {}
    if (written === undefined) continue
    const name = (isScript ? written.replace(/^export\s/, '') : written).trim()
    if (bare === undefined || !/^[a-z_]\w*$/i.test(name)) {
      report('is not NAME=value, so systemd and this check ignore it', 'correct or remove the line')
      continue
    }
    const comment = bare.search(quoted === '' ? /\s#/ : /(^|\s)#/)
    if (comment >= 0 && !isScript) report(`has a comment, which systemd adds to ${name}`, 'move it to its own line')
    const rest = comment >= 0 && isScript ? bare.slice(0, comment) : bare
    const value = unquoted(quoted) + rest.trimEnd().replaceAll(/\\(?:\n|$|(.))/g, '$1')
    if (/\n[A-Z_]+=/.test(value)) report('opens a quote that includes later assignments', 'close the quote')
    values.set(name, value)
  }
  return { values, findings }
}

function unquoted(text: string): string {
  return text.replaceAll(
    quotedPart,
    (_, single: string | undefined, double: string) => single ?? double.replaceAll(/\\(?:\n|(["\\`$]))/g, '$1'),
  )
}

/** Reads a file without its unit. A variable that holds flags, such as Debian's `DAEMON_ARGS`, is the command line. */
export function fromEnvironmentFile(text: string, file: string): EtcdDeployment {
  const { values, findings } = readAssignments(text, file, /^[ \t]*export\s/m.test(text))
  const variables: Record<string, string> = {}
  const args: string[] = []
  const unresolved: string[] = []
  for (const [name, value] of values) {
    const hasFlags = /^\s*--?[a-z]/.test(value)
    if (!hasFlags && !isSettingVariable(name))
      findings.push(unknown('file', `${name} is not a setting of etcd, but its unit may use it`))
    // A shell would expand this.
    else if (/\$[\w{(]/.test(value)) unresolved.push(name)
    else if (hasFlags) args.push(...splitWords(value))
    else variables[name] = value
  }
  findings.push(unknown('unit', `only ${file} was read: if systemd starts etcd, use --etcd NAME.service`))
  return { ...plainDeployment, args, variables, unresolved, findings }
}
