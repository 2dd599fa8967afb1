/**
 * An _operator's command_ is built into Synod, and runs on the leader like a declared one. Only its run reaches the
 * log, and that is an ordinary run, so members of any release apply it.
 *
 * Its text begins with a space, which `encodeValue` never writes. So nothing that an application proposes or schedules
 * can be mistaken for one, even if that comes from the application's users.
 *
 * @module
 */
import { decodeValue } from '../values/values.ts'

/** A leader of an earlier release rejects the command, because the machine does not declare this name. */
export const operatorCommandName = 'synod replicate sql'

const prefix = ` ["${operatorCommandName}",`

/** `input` must be plain JSON. */
export function operatorCommandText(input: object): string {
  return `${prefix}${JSON.stringify(input)}]`
}

/** Returns undefined for the text of any other command. */
export function operatorInputIn(text: string): unknown {
  return text.startsWith(prefix) ? decodeValue(text.slice(prefix.length, -1)) : undefined
}
