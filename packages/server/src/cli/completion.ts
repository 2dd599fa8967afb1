import type { Command } from 'commander'
import { entriesOf, type CommandEntry, type Flag, type Word } from './completion-table.ts'

// Generates the scripts that `synod completion` prints. Each script contains a table of all commands and their flags,
// so that pressing Tab starts no process. For `synod lease grant --<Tab>`, a script does three things:
//
// 1. It finds the command typed so far, and keeps that path, ` lease grant`, in its variable `at`.
// 2. It looks up that path in the table, to get the command's subcommands and flags.
// 3. It offers the flag's values if the previous word is a flag that takes one, and otherwise subcommands or flags.

/** A `case` pattern for bash and zsh that matches the path of any subcommand, such as `' lease'|' lease grant'`. */
function subcommandPattern(entries: readonly CommandEntry[]): string {
  const [_root, ...subcommands] = entries
  return subcommands.map(({ path }) => `'${path}'`).join('|')
}

/**
 * One `case` branch for each flag that has a fixed set of values. `formatCase` writes the branch in the shell's syntax,
 * from a label such as ` start --engine` and the values, separated by spaces.
 */
function fixedValueCases(
  entries: readonly CommandEntry[],
  formatCase: (label: string, values: string) => string,
): string {
  const cases: string[] = []
  for (const { path, flags } of entries) {
    for (const { word, values = [] } of flags) {
      if (values.length > 0) cases.push(formatCase(`${path} ${word}`, values.join(' ')))
    }
  }
  return cases.join('\n')
}

/** The flags that take an arbitrary value. */
function freeValueFlagsOf({ flags }: CommandEntry): string {
  return flags.flatMap(({ word, values }) => (values?.length === 0 ? [word] : [])).join(' ')
}

/**
 * In the script, `valued` lists the command's flags that take an arbitrary value. After such a flag the script offers
 * no words, and `-o default` then makes bash offer file names.
 */
function bash(entries: readonly CommandEntry[]): string {
  const wordList = (words: readonly Word[]): string => words.map(({ word }) => word).join(' ')
  const caseFor = (entry: CommandEntry): string =>
    `    '${entry.path}') words='${wordList(entry.words)}' flags='${wordList(entry.flags)}' valued='${freeValueFlagsOf(entry)}' ;;`

  return `# Completion of synod for bash: source <(synod completion bash)
_synod() {
  local current="\${COMP_WORDS[COMP_CWORD]}" previous="\${COMP_WORDS[COMP_CWORD-1]}" at='' words flags valued i
  for ((i = 1; i < COMP_CWORD; i++)); do
    case "$at \${COMP_WORDS[i]}" in ${subcommandPattern(entries)}) at+=" \${COMP_WORDS[i]}" ;; *) break ;; esac
  done
  case "$at" in
${entries.map(caseFor).join('\n')}
  esac
  if [[ "$current" == -* || -z "$words" ]]; then words=$flags; fi
  if [[ " $valued " == *" $previous "* ]]; then words=''; fi
  case "$at $previous" in
${fixedValueCases(entries, (label, values) => `    '${label}') words='${values}' ;;`)}
  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
}
complete -o default -F _synod synod
`
}

/**
 * In zsh, `words` is the command line, so the script calls the subcommands `found`. `_describe` offers a list of
 * `word:description` items. `valued[(Ie)$previous]` is nonzero if the previous word is a flag with an arbitrary value,
 * and `_files` then offers file names.
 */
function zsh(entries: readonly CommandEntry[]): string {
  const quoted = (text: string): string => `'${text.replaceAll("'", String.raw`'\''`)}'`
  const wordList = (words: readonly Word[]): string =>
    words.map(({ word, description }) => quoted(`${word}:${description.replaceAll(':', String.raw`\:`)}`)).join(' ')
  const caseFor = (entry: CommandEntry): string =>
    `    ('${entry.path}') found=(${wordList(entry.words)}) flags=(${wordList(entry.flags)}) valued=(${freeValueFlagsOf(entry)}) ;;`

  return `#compdef synod
# Completion of synod for zsh: source <(synod completion zsh), after compinit
_synod() {
  local previous="\${words[CURRENT-1]}" at='' i
  local -a found flags valued
  for ((i = 2; i < CURRENT; i++)); do
    case "$at \${words[i]}" in (${subcommandPattern(entries)}) at+=" \${words[i]}" ;; (*) break ;; esac
  done
  case "$at" in
${entries.map(caseFor).join('\n')}
  esac
  case "$at $previous" in
${fixedValueCases(entries, (label, values) => `    ('${label}') found=(${values}); _describe value found; return ;;`)}
  esac
  if (( \${valued[(Ie)$previous]} )); then _files
  elif [[ "\${words[CURRENT]}" == -* ]]; then _describe flag flags
  elif (( $#found )); then _describe command found
  else _files || _describe flag flags
  fi
}
compdef _synod synod
`
}

/** fish takes one `complete` line for each word or flag. Its condition (-n) tests that the command's path is typed. */
function fish(entries: readonly CommandEntry[]): string {
  const quoted = (text: string): string => `'${text.replaceAll('\\', '\\\\').replaceAll("'", String.raw`\'`)}'`
  // In fish, -r means that the flag requires a value, and -x -a that the value must be one of a list.
  const valueOptions = (values: Flag['values']): string => {
    if (values === undefined) return ''
    return values.length === 0 ? ' -r' : ` -x -a ${quoted(values.join(' '))}`
  }

  const lines = entries.flatMap(({ path, words, flags }) => {
    const start = `complete -c synod -n ${quoted(`__synod_at '${path}'`)}`
    return [
      ...words.map(({ word, description }) => `${start} -f -a ${word} -d ${quoted(description)}`),
      ...flags.map(({ word, description, values }) => {
        const value = valueOptions(values)
        return `${start} -l ${word.slice('--'.length)}${value} -d ${quoted(description)}`
      }),
    ]
  })
  const paths = entries.slice(1).map(({ path }) => quoted(path))

  return `# Completion of synod for fish: synod completion fish | source
function __synod_at
  set -l at ''
  for word in (commandline -opc)[2..-1]
    contains -- "$at $word" ${paths.join(' ')}; or break
    set at "$at $word"
  end
  test "$at" = "$argv[1]"
end
${lines.join('\n')}
`
}

export type Shell = 'bash' | 'zsh' | 'fish'

const shells: Readonly<Record<Shell, (entries: readonly CommandEntry[]) => string>> = { bash, zsh, fish }

export const shellNames: readonly string[] = Object.keys(shells)

export function completionFor(shell: Shell, program: Command): string {
  return shells[shell](entriesOf(program, ''))
}
