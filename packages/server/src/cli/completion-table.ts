import type { Command, Option } from 'commander'
import { takesValue } from '../config/options.ts'

// Lists every command with the subcommands and flags that may follow it, for the shell completion scripts.

/** Something that the shell may offer: a subcommand, a fixed argument or a flag. */
export interface Word {
  readonly word: string
  readonly description: string
}

export interface Flag extends Word {
  /** The possible values. Undefined if the flag takes none, and empty if it takes any. */
  readonly values: readonly string[] | undefined
}

/** A command, and what may come after it. */
export interface CommandEntry {
  /** The subcommands that lead here, each after a space, such as ` lease grant`. Empty for the root. */
  readonly path: string
  /** The subcommands and fixed arguments. */
  readonly words: readonly Word[]
  readonly flags: readonly Flag[]
}

const help: Flag = { word: '--help', description: 'Show this help', values: undefined }

/** Flattens the tree of commands: returns this command's entry, and then those of all its subcommands. */
export function entriesOf(command: Command, path: string): CommandEntry[] {
  const { commands, options, registeredArguments } = command
  const words = [
    ...commands.map((subcommand) => ({ word: subcommand.name(), description: subcommand.description() })),
    ...registeredArguments.flatMap(({ argChoices = [] }) => argChoices.map((word) => ({ word, description: '' }))),
  ]
  const flags = [...options.filter(({ hidden }) => !hidden).map(flagOf), help]
  return [
    { path, words, flags },
    ...commands.flatMap((subcommand) => entriesOf(subcommand, `${path} ${subcommand.name()}`)),
  ]
}

function flagOf(option: Option): Flag {
  const { long, description, argChoices = [] } = option
  return { word: long ?? '', description, values: takesValue(option) ? argChoices : undefined }
}
