import type { Digest, NodeId } from '../../../core/index.ts'
import {
  digestOf,
  type Checkpoint,
  type Proposal,
  type Request,
  type SingleMessage,
  type ViewChange,
  type Vouch,
} from '../../../protocols/pbft/index.ts'
import type { Sequence, Snapshot } from '../../../protocols/pbft/messages.ts'
import { SignatureRecord } from './claims.ts'
import { contestDigests } from './payloads.ts'

/** Everything that the faulty replicas have seen on the network, including the messages between honest replicas. */
export class SeenMessages {
  readonly signatures: SignatureRecord = new SignatureRecord()
  /** Each message once, oldest first. Status messages are left out, because they would crowd out all others. */
  readonly messages: SingleMessage[] = []
  readonly requests: Map<Digest, Request> = new Map()
  /** The requests' digests, oldest first. */
  readonly digests: Digest[] = []
  /** Every proposal for which some replica has voted. */
  readonly proposals: Map<Sequence, Proposal[]> = new Map()
  readonly checkpoints: Checkpoint[] = []
  readonly viewChanges: ViewChange[] = []
  readonly snapshots: Snapshot[] = []
  readonly attestations: Vouch[] = []

  /** Adds a message whose outermost signature, if it has one, is genuine. `signer` has made that signature. */
  add(signer: NodeId, message: SingleMessage): void {
    // A message to all replicas is seen once for each of them, in a row.
    if (message.type === 'status' || message === this.messages.at(-1)) return
    if ('signature' in message && !this.signatures.add(signer, message, message.signature)) return
    this.messages.push(message)

    if (message.type === 'request') this.addRequest(message)
    else if (message.type === 'prePrepare' || message.type === 'prepare') this.addProposal(message)
    else if (message.type === 'checkpoint') this.checkpoints.push(message)
    else if (message.type === 'viewChange') this.viewChanges.push(message)
    else if (message.type === 'offer') this.snapshots.push(message.snapshot)
    else if (message.type === 'newView') for (const prePrepare of message.prePrepares) this.add(signer, prePrepare)
    else if (message.type === 'vouch' && message.asks) this.addAttestation(signer, message)
  }

  /** A replica that asks for attestations sends only its own. */
  private addAttestation(signer: NodeId, message: Vouch): void {
    for (const { signature } of message.vouchers)
      if (this.signatures.add(signer, message, signature)) this.attestations.push(message)
  }

  /** Adds a request, and returns its digest. */
  addRequest(request: Request): Digest {
    const digest = digestOf(contestDigests, request.command, request.content)
    if (!this.requests.has(digest)) this.digests.push(digest)
    this.requests.set(digest, request)
    return digest
  }

  private addProposal({ view, sequence, digest }: Proposal): void {
    const known = this.proposals.get(sequence) ?? []
    const isKnown = known.some((other) => other.view === view && other.digest === digest)
    if (!isKnown) this.proposals.set(sequence, [...known, { view, sequence, digest }])
  }
}
