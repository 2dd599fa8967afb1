import { basename } from 'node:path'
import { UsageError } from '../../../base/exit.ts'
import type { UnitFile } from './unit-file.ts'
import { splitWords } from './unit-words.ts'

// Reads etcd's command line from `ExecStart=` in a systemd unit, by the rules of systemd.service(5). `unit.last(KEY)`
// is the value of a setting that is in effect, and `unit.expand` replaces specifiers, such as `%H` for the host name.

/**
 * Returns etcd's arguments from `ExecStart=`, which may run `etcd` or `synod etcd`. `values` has the unit's environment
 * variables, by name.
 */
export function argumentsOf(unit: UnitFile, values: ReadonlyMap<string, string>): string[] {
  const [first = '', ...rest] = splitWords(unit.last('ExecStart') ?? '').map((word) => unit.expand(word))

  // The program's path may have prefix characters, of which two matter here. `@` means that the next word is not an
  // argument but the name of the process, and `:` turns off the substitution of variables.
  const [, prefixes = '', program = ''] = /^([-@:+!]*)(.*)/s.exec(first) ?? []
  const words = prefixes.includes('@') ? rest.slice(1) : rest
  const isSynod = basename(program) === 'synod'
  const command = isSynod ? words[0] : basename(program)
  const args = isSynod ? words.slice(1) : words
  if (command !== 'etcd') {
    const advice = "check a copy whose ExecStart= has etcd's own command line"
    throw new UsageError(`${unit.files.join(', ')} does not run etcd directly: ${advice}`)
  }

  if (prefixes.includes(':')) return args
  return args.flatMap((word) => substituteVariables(word, values))
}

/**
 * Substitutes variables in one word, by systemd's rules. A word that is just `$NAME` becomes the words of the value,
 * which may be none or several. `${NAME}` is replaced within its word, and `$$` stands for a dollar sign.
 */
function substituteVariables(word: string, values: ReadonlyMap<string, string>): string[] {
  if (/^\$\w+$/.test(word)) return splitWords(values.get(word.slice(1)) ?? '')

  const valueOf = (_: string, name?: string): string => (name === undefined ? '$' : (values.get(name) ?? ''))
  return [word.replaceAll(/\$\$|\$\{(\w+)\}/g, valueOf)]
}
