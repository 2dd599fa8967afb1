import { warning, type Finding } from '../finding.ts'

// Parses the assignments in an environment file such as /etc/default/etcd, for `synod doctor --etcd`. A value is any
// number of quoted parts followed by an unquoted ("bare") rest: `NAME="a b"'c'd` sets NAME to `a bcd`.

/** Text in single or double quotes, and the spaces after it. The closing quote may be missing. */
const quotedPart = /'([^']*)'?[ \t]*|"((?:[^"\\]|\\.)*)"?[ \t]*/gs
/**
 * One statement of the file: a comment, a line without an equals sign, or an assignment. `quoted` has the quoted parts
 * at the start of the value, which may span lines. `bare` has the rest of the line, in which quotes are ordinary
 * characters. A dash below means that the group does not match.
 *
 *     Statement      name    quoted      bare
 *     # note         -       -           -       (a comment may also begin with `;`)
 *     A              A       -           -
 *     A=x"y"         A       (empty)     x"y"
 *     A="a b"'c'd    A       "a b"'c'    d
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
