// Labels for the values of the protocols that decide one value, such as Paxos. Such a value is a command. In the
// simulator its bytes hold JSON, and in the model checker it has no content.

import type { Command } from 'synod/internal/core'
import { jsonOf, type Json } from 'synod/internal/simulator'

/** Formats the value of a simulated command. Returns '' if there is no command. */
export function valueText(command: Command | undefined): string {
  if (command === undefined) return ''
  const value = jsonOf(command)
  return value === undefined ? unnamed(command) : jsonText(value)
}

/**
 * Labels a command that has no content. Such commands differ only in their origin, which is the member that proposed
 * them, or in their sequence number. So the label is `a’s`, or `value 2` if there is no origin.
 */
export function unnamed({ origin, sequence }: Command): string {
  return origin === '' ? `value ${sequence}` : `${origin}’s`
}

/** Labels a client's operation by its arguments: `{ "propose": 7 }` becomes `7`. */
export function inputText(operation: unknown): string {
  return Object.values(operation as Readonly<Record<string, Json>>)
    .map(jsonText)
    .join(', ')
}

function jsonText(value: Json | undefined): string {
  return typeof value === 'string' ? value : (JSON.stringify(value) ?? '')
}
