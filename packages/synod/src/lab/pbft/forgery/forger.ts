import { choose, type Digest, type NodeId, type RandomState, type Signature } from '../../../core/index.ts'
import { nullRequest, type PbftOptions, type PbftState, type SingleMessage } from '../../../protocols/pbft/index.ts'
import { chance, pick } from '../../../simulator/index.ts'
import type { DecidedHistory } from '../contest/decided-history.ts'
import { altered, type Substitutes } from './alteration.ts'
import { signatureFor, signingAs, voteFor, type Claim, type SignatureRecord } from './claims.ts'
import { anyDraft, inventedDigest, pickRecent, withInheritance } from './drafts.ts'
import { SeenMessages } from './seen-messages.ts'
import { resigned, type Signer } from './signed-parts.ts'

/** A node that is never a member. The forger has its key. */
export const stranger: NodeId = 'z'

/** What replaces a signature that the forger has not seen and cannot make. The first is drawn twice as often. */
const counterfeits = [
  /** The signature that was there before the message was altered, which is for another view or digest, for example. */
  'unchanged',
  'unchanged',
  /** The signer's own signature for the claim, from a cluster that has the same keys. */
  'other cluster',
  /** A valid signature for the claim, by another node. */
  'other signer',
  /** The signer's prepare in place of its commit. */
  'other phase',
  /** The signer's prepare, turned into a commit with the forger's own key. */
  'spliced',
] as const

type Counterfeit = (typeof counterfeits)[number]

/** A commit begins with a key of this length, and a prepare with the key's hash. */
const keyLength = 32

export interface ForgerOptions {
  readonly random: RandomState
  readonly options: PbftOptions
  readonly nodes: readonly NodeId[]
  readonly faulty: readonly NodeId[]
  readonly history: DecidedHistory
  /** The contest's record of all signatures, to which the forger adds those that it makes. */
  readonly made: SignatureRecord
}

/**
 * Plays all faulty replicas of a contest together. It sees every message, and forges its own in three steps:
 *
 * 1. It takes a real message, or writes a draft that fits the victim's state.
 * 2. It may alter one or two parts of that.
 * 3. It fills in every signature that it has seen or can make, and counterfeits the others. It may also spoil one.
 *
 * Many results are valid, and many others break exactly one rule, so that a single missing check lets them through.
 */
export class Forger {
  private readonly seen = new SeenMessages()
  private readonly setup: ForgerOptions

  constructor(setup: ForgerOptions) {
    this.setup = setup
  }

  /** Shows the forger a message that a replica's engine has sent. */
  see(from: NodeId, message: SingleMessage): void {
    // A forwarded request may lack a valid signature, if it was taken from a decision or its member was removed.
    if (message.type === 'request' && message.command.origin !== from) return
    this.seen.add(message.type === 'newView' ? this.setup.history.primaryOf(message.view) : from, message)
  }

  /** Returns a variation of a real message, for `from` to send. */
  vary(from: NodeId, message: SingleMessage): SingleMessage {
    return this.finish(from, message, 0.9)
  }

  /** Returns messages for `from` to send to the victim: a draft, or an earlier message that may be altered. */
  invent(from: NodeId, victim: PbftState): SingleMessage[] {
    const { random, options, faulty, history } = this.setup
    const { seen } = this
    const earlier = chance(random, 0.2) ? pickRecent(random, seen.messages, pick(random, [20, 1000])) : undefined
    if (earlier !== undefined) return [this.finish(from, earlier, 0.5)]

    const configuration = history.configurationOf(victim.view)
    const removed = [...history.removed]
    const messages = anyDraft({ random, options, seen, faulty, removed, from, victim, configuration })
    const flawChance = 0.6 / messages.length
    return messages.map((message) => this.finish(from, message, flawChance))
  }

  /** Signs a message, after giving it a flaw with this probability. */
  private finish(from: NodeId, message: SingleMessage, flawChance: number): SingleMessage {
    const { random } = this.setup
    const hasFlaw = chance(random, flawChance)
    const spoilsSignature = hasFlaw && chance(random, 0.3)
    const content = hasFlaw && !spoilsSignature ? this.alter(message) : message

    const counterfeit = pick(random, counterfeits)
    let signatureCount = 0
    const signed = this.signAll(from, content, (signer, claim, old) => {
      signatureCount++
      return this.genuine(signer, claim) ?? this.counterfeit(counterfeit, signer, claim, old)
    })
    if (spoilsSignature) return this.spoil(from, signed, choose(random, signatureCount))

    // Keep the sender's own votes, to build certificates from them later.
    if (signed.type === 'prePrepare' || signed.type === 'prepare') this.seen.add(from, signed)
    return signed
  }

  private alter(message: SingleMessage): SingleMessage {
    const { random, options, nodes } = this.setup
    const substitutes: Substitutes = {
      random,
      options,
      names: [...nodes, stranger],
      anyDigest: () => this.anyDigest(),
      anyMessage: (type) => this.anyMessage(type),
    }

    const once = altered(message, substitutes)
    const result = chance(random, 0.15) ? altered(once, substitutes) : once
    if (result.type !== 'newView' || message.type !== 'newView') return result

    // Keep the pre-prepares consistent with the rest, or they would be the reason for every rejection.
    return result.prePrepares === message.prePrepares && chance(random, 0.8) ? withInheritance(result) : result
  }

  private anyDigest(): Digest {
    const { random } = this.setup
    return pick(random, [nullRequest, inventedDigest, pickRecent(random, this.seen.digests, 8) ?? inventedDigest])
  }

  private anyMessage(type: unknown): SingleMessage | undefined {
    const ofType = this.seen.messages.filter((message) => message.type === type)
    return pickRecent(this.setup.random, ofType, 12)
  }

  /** Replaces the signature at this position with a counterfeit, and renews those that cover it. */
  private spoil(from: NodeId, message: SingleMessage, position: number): SingleMessage {
    const counterfeit = pick(this.setup.random, counterfeits)
    let current = -1
    return this.signAll(from, message, (signer, claim, old) => {
      current++
      if (current === position) return this.counterfeit(counterfeit, signer, claim, new Uint8Array(old.length))
      return this.genuine(signer, claim) ?? old
    })
  }

  private signAll(from: NodeId, message: SingleMessage, sign: Signer['sign']): SingleMessage {
    return resigned(message, { from, sign, primaryOf: (view) => this.setup.history.primaryOf(view) })
  }

  /** Returns the signer's real signature for the claim, if the forger has seen it or has the signer's key. */
  private genuine(signer: NodeId, claim: Claim): Signature | undefined {
    const { options, faulty, made } = this.setup
    const hasKey = signer === stranger || faulty.includes(signer)
    if (!hasKey) return this.seen.signatures.of(claim).get(signer)

    const signature = made.of(claim).get(signer) ?? signatureFor(signingAs(signer, options.instance), claim)
    made.add(signer, claim, signature)
    return signature
  }

  private counterfeit(kind: Counterfeit, signer: NodeId, claim: Claim, old: Signature): Signature {
    if (kind === 'unchanged') return old
    if (kind === 'other cluster') return signatureFor(signingAs(signer, 'another cluster'), claim)

    const byStranger = signatureFor(signingAs(stranger, this.setup.options.instance), claim)
    const prepare = claim.type === 'commit' ? this.genuine(signer, voteFor('prepare', claim)) : undefined
    if (kind === 'other signer' || prepare === undefined) return byStranger

    if (kind === 'other phase') return prepare
    return Uint8Array.of(...byStranger.slice(0, keyLength), ...prepare.slice(keyLength))
  }
}
