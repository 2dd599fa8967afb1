import { expect, test } from 'vitest'
import type { PreparedCertificate, StableCheckpoint, ViewChange } from './messages.ts'
import { inheritanceOf } from './new-view.ts'
import { nullRequest } from './statements.ts'

// `inheritanceOf` computes from a quorum's view-change messages which requests the new view must propose again (§4.4 of
// the PBFT paper). It verifies no signatures. The null request, which does nothing, fills gaps.

const noSignature = new Uint8Array(0)
const digestP = 'a'.repeat(64)
const digestQ = 'b'.repeat(64)
const digestR = 'c'.repeat(64)

function prepared({ sequence, view }: { sequence: number; view: number }, digest: string): PreparedCertificate {
  return { sequence, view, digest, prePrepare: noSignature, prepares: [] }
}

/** An unsigned view-change message for view 9, which is later than the view of any certificate here. */
function viewChangeOf(
  signer: string,
  { stable }: { stable: number },
  ...certificates: PreparedCertificate[]
): ViewChange {
  const checkpoint: StableCheckpoint = { sequence: stable, digest: nullRequest, votes: [] }
  return { type: 'viewChange', view: 9, signer, stable: checkpoint, prepared: certificates, signature: noSignature }
}

test('pitfall I6: a new view starts at the highest stable checkpoint, takes the highest-view certificates, and fills gaps', () => {
  const viewChanges = [
    viewChangeOf(
      'a',
      { stable: 2 },
      prepared({ sequence: 3, view: 1 }, digestP),
      prepared({ sequence: 4, view: 5 }, digestQ),
    ),
    viewChangeOf('b', { stable: 3 }, prepared({ sequence: 4, view: 7 }, digestR)),
    viewChangeOf(
      'c',
      { stable: 0 },
      prepared({ sequence: 1, view: 8 }, digestP),
      prepared({ sequence: 2, view: 8 }, digestP),
      prepared({ sequence: 4, view: 2 }, digestP),
      prepared({ sequence: 6, view: 1 }, digestP),
    ),
  ]

  for (const order of [viewChanges, viewChanges.toReversed()]) {
    const { stable, digests } = inheritanceOf(order)
    expect(stable.sequence).toBe(3)
    // Sequence number 4 gets the request from view 7, nobody has prepared 5, and only c has prepared 6.
    expect(digests).toEqual([digestR, nullRequest, digestP])
  }
})
