import { crc32, type Digest, type NodeId } from '../../../core/index.ts'
import { defaultPbftOptions, type PbftEnvironment, type PbftOptions } from '../../../protocols/pbft/index.ts'
import { checksumSignatures } from '../checksum-signatures.ts'
import { replicas } from './explored-replica.ts'

// Cheap, deterministic signatures and digests for the PBFT model, and an environment that provides them.

export const options: PbftOptions = { ...defaultPbftOptions, instance: 'explored' }

const nothing = (): void => undefined

/** A checksum, repeated to the length of a digest. That is enough, because no replica in the model seeks collisions. */
export function digestOfBytes(bytes: Uint8Array): Digest {
  return crc32(bytes).toString(16).padStart(8, '0').repeat(8)
}

/** An environment that can sign and verify, and ignores all of the replica's outputs. */
export function environment(self: NodeId): PbftEnvironment {
  return {
    self,
    persist: nothing,
    send: nothing,
    sendAhead: nothing,
    setTimer: nothing,
    clearTimer: nothing,
    choose: () => 0,
    decide: nothing,
    led: nothing,
    readable: nothing,
    unreadable: nothing,
    reconfigured: nothing,
    install: nothing,
    takeSnapshot: nothing,
    digest: digestOfBytes,
    ...checksumSignatures(self),
  }
}

/** What is needed to sign in the name of each replica, including the faulty ones. */
const signers = Object.fromEntries(replicas.map((id) => [id, { env: environment(id), options }]))

export function signerOf(id: NodeId): { readonly env: PbftEnvironment; readonly options: PbftOptions } {
  return signers[id] ?? { env: environment(id), options }
}
