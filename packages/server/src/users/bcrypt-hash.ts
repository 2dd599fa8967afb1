// The format and the limits of bcrypt hashes. A hash's cost is its work factor: each step doubles the work.

/** bcrypt ignores the bytes after this, so a longer password would be equivalent to its prefix. */
export const passwordBytesMax = 72

/** The range of bcrypt costs that a client-supplied hash may have. Checking one at the maximum takes a few seconds. */
const costMin = 4
const costMax = 15

/** `$2b$COST$`, followed by the salt and the digest. */
const bcryptHash = /^\$2[abxy]?\$(\d\d)\$[./A-Za-z0-9]{53}$/

/** A well-formed bcrypt hash, which takes as long to check as a real one. */
export function dummyHash(cost: number): string {
  return `$2b$${String(cost).padStart(2, '0')}$${'.'.repeat(53)}`
}

/** Whether the bytes are a bcrypt hash that can be checked in reasonable time. */
export function isPasswordHash(bytes: Uint8Array): boolean {
  const match = bcryptHash.exec(Buffer.from(bytes).toString('latin1'))
  if (match === null) return false

  const cost = Number(match[1])
  return cost >= costMin && cost <= costMax
}
