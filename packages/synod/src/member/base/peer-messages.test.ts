import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Malformed, Reader, Writer, type MembershipChange } from '../../core/index.ts'
import { changeRefusals } from '../membership/membership-changes-codec.ts'
import { readPeerMessage, writePeerMessage, type PeerMessage } from './peer-messages.ts'

// Property tests for the encoding of the messages with which a member forwards a membership change to its leader.

/** The engine's codec, which these messages do not use. */
const codec = { message: () => undefined, readMessage: () => 'none' }
const memberId = fc.string({ maxLength: 16 })
const text = fc.string({ maxLength: 40 })
const count = fc.maxSafeNat()

const change: fc.Arbitrary<MembershipChange> = fc.oneof(
  fc.record({
    type: fc.constantFrom('addVoter' as const, 'addLearner' as const, 'update' as const),
    id: memberId,
    contact: text,
  }),
  fc.record({ type: fc.constantFrom('demote' as const, 'remove' as const), id: memberId }),
  fc.record({ type: fc.constant('promote' as const), id: memberId, contact: text }, { requiredKeys: ['type', 'id'] }),
)

/** The request `change`, or one of its responses: `changing` if it is accepted, and `unchanged` if it is refused. */
const changeMessage: fc.Arbitrary<PeerMessage<string>> = fc.oneof(
  fc.record({ type: fc.constant('change' as const), term: count, id: count, changes: fc.array(change) }),
  fc.record({ type: fc.constant('changing' as const), id: count, index: count }),
  fc.record({
    type: fc.constant('unchanged' as const),
    id: count,
    code: fc.constantFrom(...changeRefusals),
    message: text,
  }),
)

function encode(value: PeerMessage<string>): Uint8Array {
  const out = new Writer()
  writePeerMessage(value, codec, out)
  return out.written.slice()
}

test('membership change messages survive a round trip', () => {
  fc.assert(
    fc.property(changeMessage, (value) => {
      const decoded = readPeerMessage(new Reader(encode(value)), codec)

      expect(decoded).toEqual(value)
    }),
  )
})

test('corrupt or truncated messages throw no error but Malformed', () => {
  fc.assert(
    fc.property(changeMessage, fc.nat(), fc.nat(255), (value, anyNumber, byte) => {
      // Damage the message in two ways at a random position: overwrite the byte there, or end the message there.
      const corrupted = encode(value)
      const position = anyNumber % corrupted.length
      corrupted[position] = byte
      const truncated = corrupted.subarray(0, position)

      // A damaged message may happen to be valid, so it need not throw at all.
      for (const damaged of [corrupted, truncated]) {
        try {
          readPeerMessage(new Reader(damaged), codec)
        } catch (error) {
          expect(error).toBeInstanceOf(Malformed)
        }
      }
    }),
  )
})
