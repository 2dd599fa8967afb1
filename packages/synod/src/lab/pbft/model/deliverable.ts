import type { NodeId } from '../../../core/index.ts'
import { primaryOf, type View, type ViewChange } from '../../../protocols/pbft/index.ts'
import { group, keyOf, quorum, values, type Claim, type SentMessage, type Value } from './explored-replica.ts'
import { viewChangeOf } from './messages.ts'

// The network of the PBFT model. A message that was sent can be delivered at any later time, and faulty replicas may
// send anything that they can sign. A `Claim` is a value for the model's only sequence number, in a particular view.
// `viewChangeOf(by, view, prepared)` builds the message in which the replica `by` asks for a view, and reports the
// claim that it has prepared, or null for none.

/** All messages that a replica can receive in a state: those already sent, and any that faulty replicas can sign. */
export class Deliverable {
  private readonly sent: readonly SentMessage[]
  private readonly faulty: readonly NodeId[]
  /** The results of `viewChangesFrom`, by view. */
  private readonly viewChangesCache: (readonly ViewChange[])[] = []

  constructor(sent: readonly SentMessage[], faulty: readonly NodeId[]) {
    this.sent = sent
    this.faulty = faulty
  }

  has(wanted: SentMessage): boolean {
    return this.sent.some(
      (message) => message.type === wanted.type && message.view === wanted.view && keyOf(message) === keyOf(wanted),
    )
  }

  /** Whether the view's primary has proposed this value, or is faulty and could do so. */
  isProposed({ view, value }: Claim): boolean {
    if (this.faulty.includes(primaryOf(group, view))) return true
    return this.sent.some(
      (message) =>
        (message.type === 'prePrepare' || message.type === 'newView') &&
        message.view === view &&
        message.value === value,
    )
  }

  /** The replicas whose vote for this claim can be delivered. The primary sends no prepare. */
  signers(type: 'prepare' | 'commit', { view, value }: Claim): readonly NodeId[] {
    const primary = type === 'prepare' ? primaryOf(group, view) : undefined
    const signers: NodeId[] = []
    for (const message of this.sent)
      if (message.type === type && message.view === view && message.value === value && message.by !== primary)
        signers.push(message.by)
    for (const id of this.faulty) if (id !== primary) signers.push(id)
    return signers
  }

  /**
   * Whether a faulty replica could assemble a prepared certificate for this claim. That takes a quorum, in which the
   * primary's proposal counts as one vote, and the rest are prepares.
   */
  private isProvable(claim: Claim): boolean {
    return this.isProposed(claim) && this.signers('prepare', claim).length >= quorum - 1
  }

  /**
   * For each replica that has asked for this view or a later one, its view-change message for the lowest such view. A
   * faulty replica asks for exactly this view, and reports nothing as prepared.
   */
  viewChangesFrom(view: View): readonly ViewChange[] {
    this.viewChangesCache[view] ??= this.lowestViewChanges(view)
    return this.viewChangesCache[view]
  }

  private lowestViewChanges(view: View): readonly ViewChange[] {
    const lowest = new Map<NodeId, ViewChange>(this.faulty.map((by) => [by, viewChangeOf(by, view, null)]))
    for (const message of this.sent) {
      if (message.type !== 'viewChange' || message.view < view) continue
      if ((lowest.get(message.by)?.view ?? Infinity) <= message.view) continue
      lowest.set(message.by, viewChangeOf(message.by, message.view, message.prepared))
    }
    return [...lowest.values()].toSorted((a, b) => (a.signer < b.signer ? -1 : 1))
  }

  /** The number of replicas that have asked for this view or a later one. */
  countAskingFor(view: View): number {
    return this.viewChangesFrom(view).length
  }

  /** For each new-view message sent for this view: the value that it carries over from earlier views, or null. */
  sentNewViews(view: View): readonly (Value | null)[] {
    return this.sent.flatMap((message) => (message.type === 'newView' && message.view === view ? [message.value] : []))
  }

  /** All quorums of view-changes for exactly this view. */
  quorums(view: View): readonly (readonly ViewChange[])[] {
    // Each replica gets a list of the messages that it can contribute. An honest one has only the message that it sent.
    const ofHonest = this.sent.flatMap((message) =>
      message.type === 'viewChange' && message.view === view
        ? [[viewChangeOf(message.by, view, message.prepared)]]
        : [],
    )

    // A faulty replica may report nothing, or anything that it can prove.
    const claims: (Claim | null)[] = [null]
    for (let earlier = 0; earlier < view; earlier++) {
      for (const value of values) {
        if (this.isProvable({ view: earlier, value })) claims.push({ view: earlier, value })
      }
    }
    const ofFaulty = this.faulty.map((by) => claims.map((claim) => viewChangeOf(by, view, claim)))

    return choices([...ofHonest, ...ofFaulty], quorum)
  }
}

/**
 * All ways to choose `count` of the lists, and one item from each of them. Choosing two of `[[a], [b, c], [d]]` gives
 * ab, ac, ad, bd and cd.
 */
function choices<T>(lists: readonly (readonly T[])[], count: number): readonly (readonly T[])[] {
  if (count === 0) return [[]]
  const [first, ...rest] = lists
  if (first === undefined) return []

  const completions = choices(rest, count - 1)
  const withFirst = first.flatMap((item) => completions.map((others) => [item].concat(others)))
  const withoutFirst = choices(rest, count)
  return [...withFirst, ...withoutFirst]
}
