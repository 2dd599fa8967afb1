import { encodeUtf8, sha256 } from '../../core/index.ts'
import { canonicalText } from '../values/plain-value.ts'
import { isRichText } from '../values/values.ts'
import { hashOf } from './pages.ts'

// A caller may give a command an idempotency key, so that a retry is not applied twice. To notice if the key is reused
// for another command, the cluster stores a hash of the command with the key:
//
// - The member that proposes the command computes its _fingerprint_, a number, and sends it along.
// - Every member stores the command's _identity_, a text that is usually just that fingerprint.

/** Hashes an encoded command, whatever the order of its fields. The result is stored, so it must never change. */
export function fingerprintOf(text: string): number {
  const sorted = canonicalText(JSON.parse(isRichText(text) ? text.slice(1) : text), 'command')

  // Two 32-bit hashes with different seeds each give their top 26 bits. A number can hold those 52 bits exactly.
  const high = hashOf(1, sorted) >>> 6
  const low = hashOf(~sorted.length, sorted) >>> 6
  return high * 2 ** 26 + low
}

/**
 * Returns the text by which a key recognizes its command. It is usually the fingerprint that the proposer has sent, in
 * base 32. But a Byzantine member could send a different command with the same fingerprint. With `isHashedByMembers`,
 * it is therefore `#` and a hash that each member computes from the command itself.
 */
export function identityOf(fingerprint: number, command: string, isHashedByMembers: boolean): string {
  if (!isHashedByMembers) return fingerprint.toString(32)

  // White space around the command does not count. The hash is stored, so this rule must never change.
  return `#${sha256(encodeUtf8(command.trim())).slice(0, 32)}`
}

/** Whether the command has the stored identity. A leading `#` tells which of the two forms has to be compared. */
export function matchesIdentity(stored: string, fingerprint: number, command: string): boolean {
  const isHashedByMembers = stored.startsWith('#')
  return stored === identityOf(fingerprint, command, isHashedByMembers)
}
