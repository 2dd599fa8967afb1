// Labels for the values of the protocols that decide one value. In the simulator, their commands hold JSON.

import type { Command } from 'synod/internal/core'
import { jsonOf, type Json } from 'synod/internal/simulator'

/** Formats the value of a simulated command. Returns '' if there is no command. */
export function valueText(command: Command | undefined): string {
  if (command === undefined) return ''
  const value = jsonOf(command)
  return value === undefined ? unnamed(command) : jsonText(value)
}

/**
 * Labels a command without content, as `value 2` or `a’s`. The model checker's commands are empty, and differ only in
 * their origin or sequence number.
 */
export function unnamed({ origin, sequence }: Command): string {
  return origin === '' ? `value ${sequence}` : `${origin}’s`
}

/** The argument of an input, as in `{ "propose": 7 }`. */
export function inputText(operation: unknown): string {
  return Object.values(operation as Readonly<Record<string, Json>>)
    .map(jsonText)
    .join(', ')
}

function jsonText(value: Json | undefined): string {
  return typeof value === 'string' ? value : (JSON.stringify(value) ?? '')
}
