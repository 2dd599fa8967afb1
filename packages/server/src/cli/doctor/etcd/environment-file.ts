// Reads an environment file such as /etc/default/etcd, for `synod doctor --etcd`. A value is any number of quoted parts
// followed by an unquoted ("bare") rest: `NAME="a b"'c'd` sets NAME to `a bcd`.

import { unknown, warning, type Finding } from '../finding.ts'
import { isSettingVariable, plainDeployment, type EtcdDeployment } from './deployment.ts'
import { splitWords } from './unit-words.ts'

/** Text in single or double quotes, and the spaces after it. The closing quote may be missing. */
const quotedPart = /'([^']*)'?[ \t]*|"((?:[^"\\]|\\.)*)"?[ \t]*/gs
/**
 * One statement of the file, which is one of these:
 *
 * - A comment, beginning with `#` or `;`. No group matches.
 * - A line without an equals sign. Only `name` matches.
 * - An assignment. `quoted` has the quoted parts at the start of the value, which may span lines. `bare` has the rest
 *   of the line, in which quotes are ordinary characters.
 */
const statement = new RegExp(
  String.raw`[#;][^\n]*|(?<name>\S[^=\n]*)(?:=[ \t]*(?<quoted>(?:${quotedPart.source})*)(?<bare>(?:[^\n\\]|\\.)*))?`,
  'gs',
)

/**
 * Reads the file's variables as systemd's `EnvironmentFile=` does (systemd.exec(5)), and warns of lines that are
 * probably mistakes. The warnings never quote a value, which might be a secret. With `isScript`, the file is taken to
 * be a shell script, which may also have `export` and trailing comments.
 */
export function readAssignments(
  text: string,
  file: string,
  isScript = false,
): { readonly values: Map<string, string>; readonly findings: Finding[] } {
  const values = new Map<string, string>()
  const findings: Finding[] = []

  for (const { lineNumber, writtenName, quoted, bare } of statementsIn(text)) {
    const warn = (what: string, advice: string): void => {
      findings.push(warning('file', `${file}, line ${lineNumber} ${what}`, advice))
    }

    const name = (isScript ? writtenName.replace(/^export\s/, '') : writtenName).trim()
    if (bare === undefined || !/^[a-z_]\w*$/i.test(name)) {
      warn('is not NAME=value, so systemd and this check ignore it', 'correct or remove the line')
      continue
    }

    // A trailing comment begins with a `#` after a space or a closing quote. A shell drops it, but systemd keeps it as
    // part of the value.
    const commentAt = bare.search(quoted === '' ? /\s#/ : /(^|\s)#/)
    const hasComment = commentAt >= 0
    if (hasComment && !isScript) warn(`has a comment, which systemd adds to ${name}`, 'move it to its own line')
    const rest = hasComment && isScript ? bare.slice(0, commentAt) : bare

    // Outside quotes, a backslash joins two lines, or escapes the next character.
    const value = removeQuotes(quoted) + rest.trimEnd().replaceAll(/\\(?:\n|$|(.))/g, '$1')
    const includesLaterAssignment = /\n[A-Z_]+=/.test(value)
    if (includesLaterAssignment) warn('opens a quote that includes later assignments', 'close the quote')
    values.set(name, value)
  }
  return { values, findings }
}

interface Statement {
  readonly lineNumber: number
  /** Everything before the equals sign. */
  readonly writtenName: string
  readonly quoted: string
  /** Undefined if the statement has no equals sign. */
  readonly bare: string | undefined
}

/** Splits the file into its statements, without the comments. */
function statementsIn(text: string): Statement[] {
  const statements: Statement[] = []
  let lineNumber = 1
  let previousStart = 0

  for (const { index: start, groups } of text.matchAll(statement)) {
    for (const character of text.slice(previousStart, start)) if (character === '\n') lineNumber++
    previousStart = start

    const { name: writtenName, quoted = '', bare } = groups ?? {}
    const isComment = writtenName === undefined
    if (!isComment) statements.push({ lineNumber, writtenName, quoted, bare })
  }
  return statements
}

/** Within double quotes, a backslash joins two lines, or escapes one of the characters that are special there. */
const escapeInDoubleQuotes = /\\(?:\n|(["\\`$]))/g

/** Joins the contents of quoted parts. Within single quotes, a backslash is an ordinary character. */
function removeQuotes(text: string): string {
  return text.replaceAll(
    quotedPart,
    (_, singleQuoted: string | undefined, doubleQuoted: string) =>
      singleQuoted ?? doubleQuoted.replaceAll(escapeInDoubleQuotes, '$1'),
  )
}

/**
 * Reads an environment file without the systemd unit that uses it. A variable that holds flags, such as Debian's
 * `DAEMON_ARGS`, is taken as etcd's command line.
 */
export function fromEnvironmentFile(text: string, file: string): EtcdDeployment {
  const isScript = /^[ \t]*export\s/m.test(text)
  const { values, findings } = readAssignments(text, file, isScript)

  // Sort the variables into etcd's settings, its flags, and those whose values cannot be determined. A finding of the
  // kind `unknown` tells the user of something that could not be checked.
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
