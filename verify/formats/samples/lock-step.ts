import type { Codec } from '../../../packages/synod/src/core/index.ts'
import {
  oralMessagesCodec,
  signedMessagesCodec,
} from '../../../packages/synod/src/protocols/byzantine-generals/index.ts'
import { dolevStrongCodec } from '../../../packages/synod/src/protocols/dolev-strong/index.ts'
import type { Joined, LockStepMessage } from '../../../packages/synod/src/protocols/lock-step/index.ts'
import { protocolFormat, type Format } from '../format.ts'
import { signature } from '../values.ts'

function inLockStep(codec: Codec<LockStepMessage<unknown>, Joined>, message: unknown): Format {
  const instance = { instance: 'x' }
  const format = protocolFormat(
    codec,
    { joined: [instance, { ...instance, decision: 'attack' }, { ...instance, decision: null }] },
    { begin: [instance], said: [{ ...instance, round: 2, message }] },
  )
  // Decisions were added in a form that earlier releases ignore.
  return { ...format, isExtensible: true }
}

const signed = { value: 'attack', signatures: [{ signer: 'a', signature }] }

export const formats: readonly Format[] = [
  inLockStep(oralMessagesCodec, { path: ['a', 'b'], order: 'attack' }),
  inLockStep(signedMessagesCodec, signed),
  inLockStep(dolevStrongCodec, signed),
]
