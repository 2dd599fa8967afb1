import type { Hello, NodeId, Refusal } from '../core/index.ts'
import type { Joiners } from './joiners.ts'
import { readContact } from '../member/membership/contact.ts'
import type { KnownDisks } from '../member/membership/known-disks.ts'

/** A joiner that signs has this feature in its contact, the text in which it describes itself. */
export const signerFeature = 'signer'

/** Refuses a handshake, or accepts it if the argument is undefined. */
type Answer = (refusal: Refusal | undefined) => void

/**
 * Accepts or refuses the handshakes of joiners, the nodes that connect to a protocol's founding members later.
 *
 * A joiner that signs blocks or votes is a _signer_. It must not return with a new disk, on which it has forgotten what
 * it has signed. So a member stores each signer's disk ID in its file `peers`, which `KnownDisks` manages.
 */
export class JoinerHandshakes {
  private readonly knownDisks: KnownDisks
  private readonly joiners: Joiners
  /** The joiners whose disks this member remembers. */
  private readonly signers = new Set<NodeId>()

  constructor(knownDisks: KnownDisks, joiners: Joiners) {
    this.knownDisks = knownDisks
    this.joiners = joiners
  }

  /** Called at startup for each signer in the file `peers`. */
  restoreSigner(id: NodeId): void {
    this.signers.add(id)
  }

  /**
   * Handles a joiner's handshake (`hello`) in three steps: check the joiner, register its disk if it is a new signer,
   * and accept it once that record is durable. Checking comes first, so that a refused signer is never registered.
   */
  greeted(hello: Hello, answer: Answer): void {
    this.checkOnceDurable(hello, (checkRefusal) => {
      if (checkRefusal !== undefined) return answer(checkRefusal)

      const registrationRefusal = this.registerIfSigner(hello)
      if (registrationRefusal !== undefined) return answer(registrationRefusal)

      this.acceptOnceDurable(hello, answer)
    })
  }

  /**
   * Waits until a new signer's record is on disk, and accepts the joiner. It is checked again, because other joiners
   * may have taken the last free places meanwhile.
   */
  private acceptOnceDurable(hello: Hello, answer: Answer): void {
    this.checkOnceDurable(hello, (refusal) => {
      if (refusal === undefined) this.joiners.add(hello)
      answer(refusal)
    })
  }

  /**
   * Calls `done` with the reason to refuse the joiner, or with undefined. If there is no such reason, all earlier
   * changes to the file `peers` are durable by then.
   */
  private checkOnceDurable(hello: Hello, done: Answer): void {
    // This refuses another cluster's node, or a known name with another disk. Otherwise it waits for the file.
    this.knownDisks.greeted(hello, (identityRefusal) => {
      // `refusalOf` checks that the joiner's contact is valid, and that there is a free place.
      done(identityRefusal ?? this.joiners.refusalOf(hello))
    })
  }

  /** Remembers the disk of a joiner that signs. Returns a refusal if too many are remembered already. */
  private registerIfSigner({ from, to, diskId, contact }: Hello): Refusal | undefined {
    const isSigner = readContact(contact).features.includes(signerFeature)
    if (!isSigner || this.signers.has(from)) return undefined

    const { max } = this.joiners
    if (this.signers.size >= max)
      return { code: 'busy', message: `${to} has registered its limit of ${max} signers: raise \`joinersMax\`` }

    this.signers.add(from)
    // Despite its name, this also remembers a disk that is not known yet, and starts to write the file `peers`.
    this.knownDisks.checkDisk(from, diskId)
    return undefined
  }
}
