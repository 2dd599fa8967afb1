import { expect, test } from 'vitest'
import { encodeUtf8, sha256, type NodeId } from '../../core/index.ts'
import { isPhaseSignedBy, nullRequest, signedPhase, type Signing } from './statements.ts'

// For each proposal, a replica derives a secret _key_. The digest of that key is its _lock_. The replica's prepare
// signs the lock, and its commit reveals the key. So the `signature` of a vote has two parts: 32 bytes with the lock
// (in a prepare) or the key (in a commit), and then the signature of the lock.
//
// Goal: a commit is proved by the key whose lock the replica signed, and no other replica can derive that key.
// Method: try what a faulty replica c can assemble from b's prepare and c's own key. As a stand-in for real signatures,
// a replica signs by hashing the statement with a text of its own.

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
  // Whether the replica d accepts this as b's commit.
  const isCommit = (signature: Uint8Array): boolean =>
    isPhaseSignedBy(signingAs('d'), 'commit', proposal, 'b', signature)
  const { signature: prepare } = signedPhase(signingAs('b'), 'prepare', proposal)
  const { signature: commit } = signedPhase(signingAs('b'), 'commit', proposal)
  const { signature: commitOfC } = signedPhase(signingAs('c'), 'commit', proposal)
  const keyBytes = 32
  const keyOfC = commitOfC.subarray(0, keyBytes)
  const signatureOfB = prepare.subarray(keyBytes)
  const withKeyOfC = Uint8Array.of(...keyOfC, ...signatureOfB)
  const tooShort = new Uint8Array(3)

  expect(isCommit(commit)).toBe(true)
  expect(isCommit(prepare)).toBe(false)
  expect(isCommit(withKeyOfC)).toBe(false)
  expect(isCommit(tooShort)).toBe(false)
})
