// Reads an environment file such as /etc/default/etcd, for `synod doctor --etcd`. A value is any number of quoted parts
// followed by an unquoted ("bare") rest: `NAME="a b"'c'd` sets NAME to `a bcd`.

import { unknown, warning, type Finding } from '../finding.ts'
import { isSettingVariable, plainDeployment, type EtcdDeployment } from './deployment.ts'
import { splitWords } from './unit-file.ts'

/** Text in single or double quotes, and the spaces after it. The closing quote may be missing. */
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
  let line = 1
  // The offset in `text` up to which `line` has counted the newlines.
  let countedUpTo = 0
  const report = (what: string, advice: string): void => {
    findings.push(warning('file', `${file}, line ${line} ${what}`, advice))
  }

  for (const { index, groups } of text.matchAll(statement)) {
    for (; countedUpTo < index; countedUpTo++) if (text[countedUpTo] === '\n') line++

    const { name: writtenName, quoted = '', bare } = groups ?? {}
    const isComment = writtenName === undefined
    if (isComment) continue
    const name = (isScript ? writtenName.replace(/^export\s/, '') : writtenName).trim()
    // `bare` is undefined only if the statement has no equals sign.
    if (bare === undefined || !/^[a-z_]\w*$/i.test(name)) {
      report('is not NAME=value, so systemd and this check ignore it', 'correct or remove the line')
      continue
    }

    // A shell drops a trailing comment, but systemd keeps it as part of the value.
    const commentAt = bare.search(quoted === '' ? /\s#/ : /(^|\s)#/)
    if (commentAt >= 0 && !isScript) report(`has a comment, which systemd adds to ${name}`, 'move it to its own line')
    const rest = commentAt >= 0 && isScript ? bare.slice(0, commentAt) : bare

    // A backslash joins two lines, or escapes the next character.
    const value = unquoted(quoted) + rest.trimEnd().replaceAll(/\\(?:\n|$|(.))/g, '$1')
    const includesLaterAssignment = /\n[A-Z_]+=/.test(value)
    if (includesLaterAssignment) report('opens a quote that includes later assignments', 'close the quote')
    values.set(name, value)
  }
  return { values, findings }
}

/** Removes the quotes. Escape sequences count only within double quotes. */
function unquoted(text: string): string {
  return text.replaceAll(
    quotedPart,
    (_, single: string | undefined, double: string) => single ?? double.replaceAll(/\\(?:\n|(["\\`$]))/g, '$1'),
  )
}

/**
 * Reads an environment file without the systemd unit that uses it. A variable that holds flags, such as Debian's
 * `DAEMON_ARGS`, is taken as etcd's command line.
 */
export function fromEnvironmentFile(text: string, file: string): EtcdDeployment {
  const isScript = /^[ \t]*export\s/m.test(text)
  const { values, findings } = readAssignments(text, file, isScript)

  const variables: Record<string, string> = {}
  const args: string[] = []
  const unresolved: string[] = []
  for (const [name, value] of values) {
    const hasFlags = /^\s*--?[a-z]/.test(value)
    // Only a shell could expand `$NAME`, `${NAME}` or `$(command)`.
    const needsShell = /\$[\w{(]/.test(value)
    if (!hasFlags && !isSettingVariable(name))
      findings.push(unknown('file', `${name} is not a setting of etcd, but its unit may use it`))
    else if (needsShell) unresolved.push(name)
    else if (hasFlags) args.push(...splitWords(value))
    else variables[name] = value
  }

  findings.push(unknown('unit', `only ${file} was read: if systemd starts etcd, use --etcd NAME.service`))
  return { ...plainDeployment, args, variables, unresolved, findings }
}
