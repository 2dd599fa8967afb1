import type { Command } from 'commander'
import { addSettings } from '../config/options.ts'
import type { Setting } from '../config/options.ts'

/** Receives the exit code of a finished command. */
export type Done = (exitCode: number) => void

/**
 * Adds a subcommand with these flags. `exitOverride` makes commander throw instead of exiting, so that a failure gets
 * Synod's exit code.
 */
export function addCommand(parent: Command, name: string, description: string, settings: readonly Setting[]): Command {
  return addSettings(parent.command(name), settings).description(description).exitOverride()
}
