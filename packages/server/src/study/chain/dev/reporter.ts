import type { NodeId } from 'synod/internal/core'
import { paymentId } from 'synod/internal/chain'
import type { BlockId, ChainBlock, Payment } from 'synod/internal/chain'
import type { ChainMember, MemberEvents, Reorganization } from './member.ts'

/** Reorganizations within this time are printed together, because several nodes usually make the same one. */
export const reorganizationBatchMs = 100
/** The blocks of each side of a partition have a column of this width. */
const columnWidth = 20

/** The dependencies of `ChainReporter`. */
export interface ReporterParts {
  /** The session's nodes. The map grows when a node joins. */
  readonly members: ReadonlyMap<NodeId, ChainMember>
  /** Which side of the current partition a node is on. Without a partition, all nodes are on side 0. */
  readonly sideIndexOf: (id: NodeId) => number
  readonly print: (line: string) => void
}

/**
 * Prints what the nodes of `synod chain dev` report: new blocks, reorganizations (switches to another branch), and the
 * payments that those have dropped.
 */
export class ChainReporter implements MemberEvents {
  private readonly members: ReporterParts['members']
  private readonly sideIndexOf: ReporterParts['sideIndexOf']
  private readonly print: ReporterParts['print']
  /** Every node reports each block, but it is printed only once. These are the IDs of the blocks not to print again. */
  private readonly printedBlocks = new Set<string>()
  /** The reorganizations that wait to be printed together. */
  private readonly reorganizations: Reorganization[] = []
  /** Payments that the user has made, and that may still get into a chain. */
  private readonly payments = new Set<Payment>()

  constructor({ members, sideIndexOf, print }: ReporterParts) {
    this.members = members
    this.sideIndexOf = sideIndexOf
    this.print = print
  }

  /** Remembers a payment, so that it is reported if a reorganization drops it. */
  track(payment: Payment): void {
    this.payments.add(payment)
  }

  restored(blocks: readonly BlockId[]): void {
    // These blocks are from an earlier session, so they are not printed, not even when a joining node fetches them.
    for (const id of blocks) this.printedBlocks.add(id)
  }

  /** A node reports a block. A new one is printed as in `#7 a: 3f2c`: its height, its producer, and its payments. */
  found(member: NodeId, height: number, { id, parent, producer, payments }: ChainBlock): void {
    if (this.printedBlocks.has(id)) return
    this.printedBlocks.add(id)

    // Each side of a partition prints its blocks in its own column.
    const column = this.sideIndexOf(member)
    const names = payments.map((payment) => paymentName(payment))
    const contents = names.length === 0 ? '' : `: ${names.join(', ')}`
    const text = `#${height} ${producer ?? ''}${contents}`
    const separator = '| '
    this.print(column === 0 ? text : `${' '.repeat(column * columnWidth - separator.length)}${separator}${text}`)

    // In delegated proof of stake, a block may change the producers. Other chains have no schedule.
    const before = this.members.get(member)?.schedule(parent)?.current.join(', ')
    const after = this.members.get(member)?.schedule(id)?.current.join(', ')
    if (before !== undefined && after !== before) this.print(`the producers after block ${height} are ${after}`)
  }

  /** A node has switched to another branch. The first such event starts the timer for a batch. */
  reorganized(change: Reorganization): void {
    if (this.reorganizations.length === 0) setTimeout(() => this.reportReorganizations(), reorganizationBatchMs)
    this.reorganizations.push(change)
  }

  private reportReorganizations(): void {
    // Nodes that made the same change share a line.
    const byText = new Map<string, NodeId[]>()
    for (const { member, undone, redone } of this.reorganizations.splice(0)) {
      const text = `undo ${heightsText(undone)}; redo ${heightsText(redone)}`
      const ids = byText.get(text) ?? []
      if (!ids.includes(member)) byText.set(text, [...ids, member])
    }

    for (const [text, ids] of byText)
      this.print(`${ids.toSorted().join(', ')} ${ids.length === 1 ? 'reorganizes' : 'reorganize'}: ${text}`)

    this.reportDroppedPayments()
  }

  /**
   * A reorganization can undo a payment for good, for example if the winning branch spends the same money. This reports
   * the payments that no node has any more, and names the rival payment if there is one.
   */
  private reportDroppedPayments(): void {
    for (const payment of this.payments) {
      const members = [...this.members.values()].filter(({ hasStarted }) => hasStarted)
      if (members.some((member) => member.has(payment))) continue

      this.payments.delete(payment)

      // An account numbers its payments. A rival is another payment with the same sender and number.
      const rivals = members.map((member) => member.paymentOf(payment))
      const rival = rivals.find((candidate) => candidate !== undefined)
      const reason =
        rival === undefined
          ? `${payment.from} can no longer make it`
          : `payment ${payment.sequence} of ${payment.from} is ${paymentName(rival)}`
      this.print(`${paymentName(payment)} is dropped: ${reason}`)
    }
  }
}

/** A short name for a payment: the first digits of its digest. */
export function paymentName(payment: Payment): string {
  return paymentId(payment).slice(0, 4)
}

const listedMax = 8

/** Lists heights, or only their range if there are many. */
function heightsText(heights: readonly number[]): string {
  return heights.length > listedMax ? `${heights[0]} to ${heights.at(-1)}` : heights.join(', ')
}
