import { Malformed, present, type Reader, type Writer } from '../../core/index.ts'
import { readDigest, writeDigest } from './fields.ts'
import type { Digest } from './operations.ts'

// Writes and reads a digest in the _plain_ encoding, the newer format for log operations. A cluster uses it from
// cluster level 2 on, when all members can read it. plain-encoding.ts writes the operation's kind first.

/** Writes the fields that the earlier encoding has too (`writeDigest`), and then the `details`. */
export function writeDetailedDigest(out: Writer, digest: Digest): void {
  const { content, extra, isCopy, isDisputed } = present(digest.details, 'a digest has details at this level')

  writeDigest(out, digest)
  writeSum(out, content)
  out.u32(extra.length)
  for (const sum of extra) writeSum(out, sum)
  out.flag(isCopy)
  out.flag(isDisputed)
}

/** Every snapshot stores the newest digests, so a Byzantine member must not be able to make them large. */
const extraSumsMax = 16

export function readDetailedDigest(input: Reader): Digest {
  const digest = readDigest(input)
  const content = readSum(input)

  const count = input.count(1)
  if (count > extraSumsMax) throw new Malformed(`a digest has ${count} extra checksums`)
  const extra = Array.from({ length: count }, () => readSum(input))

  return { ...digest, details: { content, extra, isCopy: input.flag(), isDisputed: input.flag() } }
}

/** Writes a checksum, which is null if it is unknown. */
function writeSum(out: Writer, sum: number | null): void {
  out.flag(sum !== null)
  if (sum !== null) out.u32(sum)
}

function readSum(input: Reader): number | null {
  return input.flag() ? input.u32() : null
}
