import { encodeUtf8, sha256 } from '../../core/index.ts'
import { canonicalText } from '../plain/plain-value.ts'
import { isRichText } from '../values.ts'
import { hashOf } from './pages.ts'

// The hashes by which an idempotency key recognizes its command, so that a reuse of the key for another command is
// noticed. The proposer computes a _fingerprint_, and the key stores an _identity_.

/** Hashes an encoded request, whatever the order of its fields. Keys store the result, so it must never change. */
export function fingerprintOf(text: string): number {
  // A rich text is JSON behind a one-character mark.
  const sorted = canonicalText(JSON.parse(isRichText(text) ? text.slice(1) : text), 'command')

  // The top 26 bits of two hashes make an integer of 52 bits.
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

/** Whether the command has the stored identity. The command's own is computed in the same one of the two forms. */
export function matchesIdentity(stored: string, fingerprint: number, command: string): boolean {
  const isHashedByMembers = stored.startsWith('#')
  return stored === identityOf(fingerprint, command, isHashedByMembers)
}
