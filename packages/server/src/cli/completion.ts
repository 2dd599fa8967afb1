import type { Command, Option } from 'commander'
import { takesValue } from '../config/options.ts'

// The scripts that `synod completion` prints. Each script lists all commands and flags, so that pressing Tab starts no
// process. It follows the words typed so far to a `Place` in the tree of commands, and offers what may come there.

/** Something that the shell may offer: a subcommand, a fixed argument or a flag. */
interface Word {
  readonly word: string
  readonly description: string
}

interface Flag extends Word {
  /** The possible values. Undefined if the flag takes none, and empty if it takes any. */
  readonly values: readonly string[] | undefined
}

/** A command, and what may come after it. */
interface Place {
  /** The subcommands that lead here, each after a space, such as ` lease grant`. Empty for the root. */
  readonly path: string
  /** The subcommands and fixed arguments. */
  readonly words: readonly Word[]
  readonly flags: readonly Flag[]
}

const help: Flag = { word: '--help', description: 'Show this help', values: undefined }

/** Flattens the tree of commands: returns this command's place, and then those of all its subcommands. */
function placesOf(command: Command, path: string): Place[] {
  const { commands, options, registeredArguments } = command
  const words = [
    ...commands.map((subcommand) => ({ word: subcommand.name(), description: subcommand.description() })),
    ...registeredArguments.flatMap(({ argChoices = [] }) => argChoices.map((word) => ({ word, description: '' }))),
  ]
  const flags = [...options.filter(({ hidden }) => !hidden).map(flagOf), help]
  return [
    { path, words, flags },
    ...commands.flatMap((subcommand) => placesOf(subcommand, `${path} ${subcommand.name()}`)),
  ]
}

function flagOf(option: Option): Flag {
  const { long, description, argChoices = [] } = option
  return { word: long ?? '', description, values: takesValue(option) ? argChoices : undefined }
}

/** The paths of all commands except the root, which is the first place, as one `case` pattern for bash and zsh. */
function pathsOf(places: readonly Place[]): string {
  return places
    .slice(1)
    .map(({ path }) => `'${path}'`)
    .join('|')
}

/** One line of the script for each flag with a fixed set of values. `line` gets the command's path plus the flag. */
function choicesOf(places: readonly Place[], line: (place: string, values: string) => string): string {
  const lines = places.flatMap(({ path, flags }) =>
    flags.flatMap(({ word, values = [] }) => (values.length === 0 ? [] : [line(`${path} ${word}`, values.join(' '))])),
  )
  return lines.join('\n')
}

/** The flags that take an arbitrary value. */
function freeValueFlagsOf({ flags }: Place): string {
  return flags.flatMap(({ word, values }) => (values?.length === 0 ? [word] : [])).join(' ')
}

// In the scripts below, `at` is the path of the command typed so far, and `valued` lists its flags that take an
// arbitrary value. After such a flag, the shell offers file names.

function bash(places: readonly Place[]): string {
  const list = (words: readonly Word[]): string => words.map(({ word }) => word).join(' ')
  const line = (place: Place): string =>
    `    '${place.path}') words='${list(place.words)}' flags='${list(place.flags)}' valued='${freeValueFlagsOf(place)}' ;;`

  return `# Completion of synod for bash: source <(synod completion bash)
_synod() {
  local current="\${COMP_WORDS[COMP_CWORD]}" previous="\${COMP_WORDS[COMP_CWORD-1]}" at='' words flags valued i
  for ((i = 1; i < COMP_CWORD; i++)); do
    case "$at \${COMP_WORDS[i]}" in ${pathsOf(places)}) at+=" \${COMP_WORDS[i]}" ;; *) break ;; esac
  done
  case "$at" in
${places.map(line).join('\n')}
  esac
  if [[ "$current" == -* || -z "$words" ]]; then words=$flags; fi
  if [[ " $valued " == *" $previous "* ]]; then words=''; fi
  case "$at $previous" in
${choicesOf(places, (place, values) => `    '${place}') words='${values}' ;;`)}
  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
}
complete -o default -F _synod synod
`
}

function zsh(places: readonly Place[]): string {
  const quoted = (text: string): string => `'${text.replaceAll("'", String.raw`'\''`)}'`
  const list = (words: readonly Word[]): string =>
    words.map(({ word, description }) => quoted(`${word}:${description.replaceAll(':', String.raw`\:`)}`)).join(' ')
  const line = (place: Place): string =>
    `    ('${place.path}') found=(${list(place.words)}) flags=(${list(place.flags)}) valued=(${freeValueFlagsOf(place)}) ;;`

  return `#compdef synod
# Completion of synod for zsh: source <(synod completion zsh), after compinit
_synod() {
  local previous="\${words[CURRENT-1]}" at='' i
  local -a found flags valued
  for ((i = 2; i < CURRENT; i++)); do
    case "$at \${words[i]}" in (${pathsOf(places)}) at+=" \${words[i]}" ;; (*) break ;; esac
  done
  case "$at" in
${places.map(line).join('\n')}
  esac
  case "$at $previous" in
${choicesOf(places, (place, values) => `    ('${place}') found=(${values}); _describe value found; return ;;`)}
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

function fish(places: readonly Place[]): string {
  const quoted = (text: string): string => `'${text.replaceAll('\\', '\\\\').replaceAll("'", String.raw`\'`)}'`
  // In fish, -r means that the flag requires a value, and -x -a that the value must be one of a list.
  const valueOptions = (values: Flag['values']): string => {
    if (values === undefined) return ''
    return values.length === 0 ? ' -r' : ` -x -a ${quoted(values.join(' '))}`
  }

  const lines = places.flatMap(({ path, words, flags }) => {
    const start = `complete -c synod -n ${quoted(`__synod_at '${path}'`)}`
    return [
      ...words.map(({ word, description }) => `${start} -f -a ${word} -d ${quoted(description)}`),
      ...flags.map(({ word, description, values }) => {
        const value = valueOptions(values)
        return `${start} -l ${word.slice('--'.length)}${value} -d ${quoted(description)}`
      }),
    ]
  })
  const paths = places.slice(1).map(({ path }) => quoted(path))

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

const shells: Readonly<Record<Shell, (places: readonly Place[]) => string>> = { bash, zsh, fish }

export const shellNames: readonly string[] = Object.keys(shells)

export function completionFor(shell: Shell, program: Command): string {
  return shells[shell](placesOf(program, ''))
}
