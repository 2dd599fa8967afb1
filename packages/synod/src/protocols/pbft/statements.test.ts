import { expect, test } from 'vitest'
import { encodeUtf8, sha256, type NodeId } from '../../core/index.ts'
import { isPhaseSignedBy, nullRequest, signedPhase, type Signing } from './statements.ts'

// A replica's prepare signs a "lock", the digest of a secret key. Its commit reveals the key. The first 32 bytes of a
// vote's signature hold the lock or the key, and the rest is the signature of the lock.
//
// Goal: a commit is proved by the key whose lock the replica signed, and no other replica can derive that key.
// Method: try what a faulty replica can assemble from a prepare and its own keys. Signatures are keyed digests.

function signingAs(self: NodeId): Signing {
  const sign = (signer: NodeId, statement: Uint8Array): Uint8Array =>
    encodeUtf8(sha256(Uint8Array.of(...encodeUtf8(`secret of ${signer}`), ...statement)))
  return {
    env: {
      digest: sha256,
      sign: (statement) => sign(self, statement),
      verify: (signer, statement, signature) => String(signature) === String(sign(signer, statement)),
    },
    options: { instance: 'test' },
  }
}

test('a commit needs the key of the replica that prepared', () => {
  const proposal = { view: 0, sequence: 1, digest: nullRequest }
  const isCommit = (signature: Uint8Array): boolean =>
    isPhaseSignedBy(signingAs('d'), 'commit', proposal, 'b', signature)
  const { signature: prepare } = signedPhase(signingAs('b'), 'prepare', proposal)
  const { signature: commit } = signedPhase(signingAs('b'), 'commit', proposal)
  const { signature: commitOfC } = signedPhase(signingAs('c'), 'commit', proposal)
  const withKeyOfC = Uint8Array.of(...commitOfC.subarray(0, 32), ...prepare.subarray(32))

  expect(isCommit(commit)).toBe(true)
  expect(isCommit(prepare)).toBe(false)
  expect(isCommit(withKeyOfC)).toBe(false)
  expect(isCommit(new Uint8Array(3))).toBe(false)
})
