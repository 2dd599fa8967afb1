import { setTimeout as sleep } from 'node:timers/promises'
import { present } from 'synod/internal/core'
import type { NodeId, Signs } from 'synod/internal/core'
import { paymentId, signPayment } from 'synod/internal/chain'
import type { BlockId, ChainBlock, Payment } from 'synod/internal/chain'
import { CommandError, messageOf, UsageError } from '../../../base/exit.ts'
import { founders, helpText, parseCommand } from './commands.ts'
import type { DevCommand } from './commands.ts'
import { ChainMember, paymentLifetime } from './member.ts'
import type { MemberEvents, Reorganization, Schedule } from './member.ts'

/** Reorganizations within this time are printed together, because several nodes usually make the same one. */
const reorganizationBatchMs = 100
/** How long to wait for a payment to reach all connected nodes before reporting which ones have it. */
const propagationMs = 1000
const pollMs = 10
/** The blocks of each side of a partition have a column of this width. */
const columnWidth = 20

/** The dependencies of `ChainSession`. */
export interface SessionParts {
  /** The signing key of each account, by its name. */
  readonly keys: ReadonlyMap<string, Signs>
  readonly accounts: readonly string[]
  readonly print: (line: string) => void
  /** Starts a new node, and waits until it is connected or the session ends. Throws `CommandError`. */
  readonly startJoiner: (member: ChainMember) => Promise<void>
}

/**
 * Executes the commands of `synod chain dev`, and prints what happens to the chain. The first half of the class handles
 * the events that the nodes report, and the second half the user's commands.
 *
 * The nodes a to d, which begin the chain, are the founders. Nodes that are added later are joiners. A `ChainMember` is
 * the session's handle on one node, and `member.node` is the protocol instance that runs there.
 */
export class ChainSession implements MemberEvents {
  readonly members: Map<NodeId, ChainMember>
  private readonly startJoiner: SessionParts['startJoiner']
  private readonly keys: ReadonlyMap<string, Signs>
  private readonly accounts: readonly string[]
  private readonly print: (line: string) => void
  /** The nodes on each side of the current partition. Without a partition, all nodes are on one side. */
  private sides: readonly (readonly NodeId[])[]
  /** Every node reports each block, but it is printed only once. These are the IDs of the blocks not to print again. */
  private readonly printedBlocks = new Set<string>()
  /** The reorganizations that wait to be printed together. */
  private reorganizations: Reorganization[] = []
  /** Payments that this session has made, and that may still get into a chain. */
  private readonly payments = new Set<Payment>()
  private isOver = false

  constructor(ids: readonly NodeId[], { keys, accounts, print, startJoiner }: SessionParts) {
    this.startJoiner = startJoiner
    this.members = new Map(ids.map((id) => [id, new ChainMember(id, this)]))
    this.keys = keys
    this.accounts = accounts
    this.print = print
    this.sides = [ids]
  }

  canReach(a: NodeId, b: NodeId): boolean {
    return this.sideOf(a).includes(b)
  }

  private sideOf(id: NodeId): readonly NodeId[] {
    return this.sides.find((side) => side.includes(id)) ?? []
  }

  /**
   * The nodes that this one exchanges blocks with, including itself. Joiners hear of each other only through a founder,
   * so a joiner on a side without founders is alone.
   */
  private connectedTo(id: NodeId): ChainMember[] {
    const side = this.sideOf(id)
    const hasFounder = side.some((peer) => founders.includes(peer))
    const ids = hasFounder ? side : [id]
    return ids.map((peer) => this.member(peer))
  }

  private member(id: NodeId): ChainMember {
    return present(this.members.get(id), `${id} is a member`)
  }

  // Events

  restored(blocks: readonly BlockId[]): void {
    // These blocks are from an earlier session, so they are not printed, not even when a joiner fetches them.
    for (const id of blocks) this.printedBlocks.add(id)
  }

  /** A node reports a block. A new one is printed as in `#7 a: 3f2c`: its height, its producer, and its payments. */
  found(member: NodeId, height: number, { id, parent, producer, payments }: ChainBlock): void {
    if (this.printedBlocks.has(id)) return
    this.printedBlocks.add(id)

    // Each side of a partition prints its blocks in its own column.
    const column = this.sides.findIndex((side) => side.includes(member))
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
      const text = `undo ${listed(undone)}; redo ${listed(redone)}`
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

  // Commands

  /** Stops the command that is running. */
  end(): void {
    this.isOver = true
  }

  /** Executes one line of input, and prints its error if it has one. Returns whether the session continues. */
  async execute(line: string): Promise<boolean> {
    try {
      const command = parseCommand(line, [...this.members.keys()], this.accounts)
      if (command !== undefined) await this.run(command)
      return command?.type !== 'quit' && !this.isOver
    } catch (error) {
      if (!(error instanceof CommandError)) throw error
      this.print(messageOf(error))
      return true
    }
  }

  private async run(command: DevCommand): Promise<void> {
    switch (command.type) {
      case 'pay':
        return this.pay(command)
      case 'partition':
        this.sides = command.groups
        return undefined
      case 'heal':
        this.sides = [[...this.members.keys()]]
        return undefined
      case 'join':
        return this.join(command.node)
      case 'elect':
        return this.elect(command)
      case 'accounts':
        return this.printMembers((member) => {
          const { ledger } = member.node.chain
          return this.accounts.map((account) => `${account} ${ledger.account(account).balance}`).join(', ')
        })
      case 'status':
        return this.printStatus()
      case 'wait':
        return this.wait(command.blocks)
      case 'help':
        return this.print(helpText)
      // `execute` ends the session.
      case 'quit':
        return undefined
    }
  }

  private async pay({ from, to, amount, at }: Extract<DevCommand, { type: 'pay' }>): Promise<void> {
    const member = this.member(at)
    const { chain, state } = member.node

    // `chain.pool` gives an account as it will be after its pending payments, so the new one is numbered after those.
    const order = {
      chain: state.ledger.chain,
      from,
      to,
      amount,
      sequence: chain.pool.account(from).sequence + 1,
      expiry: chain.ledger.height + paymentLifetime,
    }
    const payment = signPayment(order, present(this.keys.get(from), `${from} has a key`))

    if (!member.pay(payment))
      throw new UsageError(`the payment was rejected: ${from} has ${chain.pool.account(from).balance} at node ${at}`)

    this.payments.add(payment)

    const connected = this.connectedTo(at)
    const hasSpread = (): boolean => connected.every((peer) => peer.has(payment))
    for (let waited = 0; waited < propagationMs && !hasSpread(); waited += pollMs) await sleep(pollMs)

    const holders = connected.filter((peer) => peer.has(payment)).map(({ id }) => id)
    this.print(`${paymentName(payment)}: pending at ${holders.join(', ')}`)
  }

  /**
   * Starts a joiner, and waits until it has caught up. During a partition, it joins the side of the first founder. If
   * it cannot start, the session goes on without it.
   */
  private async join(id: NodeId): Promise<void> {
    const sidesBefore = this.sides
    const joinedSide = this.sideOf(present(founders[0], 'a chain has founders'))
    const heightToReach = Math.min(...joinedSide.map((peer) => this.member(peer).height))

    const joiner = new ChainMember(id, this)
    this.members.set(id, joiner)
    this.sides = this.sides.map((side) => (side === joinedSide ? [...side, id] : side))

    try {
      await this.startJoiner(joiner)
    } catch (error) {
      this.members.delete(id)
      this.sides = sidesBefore
      throw error
    }

    while (!this.isOver && joiner.height < heightToReach) await sleep(pollMs)

    // Wait for the current batch of reports, so that the joiner's reorganizations are printed before this line.
    await sleep(reorganizationBatchMs + pollMs)
    if (!this.isOver) this.print(`${id} has joined, and has caught up to block ${joiner.height}`)
  }

  private elect({ producers, voters }: Extract<DevCommand, { type: 'elect' }>): void {
    if (!this.hasElections) throw new UsageError('this chain has no elections: use --engine delegated-proof-of-stake')

    for (const voter of voters)
      if (!this.member(voter).elect(producers)) throw new UsageError(`the vote of ${voter} was rejected`)
    this.print(`${voters.join(', ')} ${voters.length === 1 ? 'votes' : 'vote'} for ${producers.join(', ')}`)
  }

  private get hasElections(): boolean {
    return [...this.members.values()].some((member) => member.schedule() !== undefined)
  }

  private printStatus(): void {
    this.printMembers(
      (member) => `${member.height} blocks, ${member.decidedHeight} of them decided`,
      // Two chains of the same length may differ, so nodes share a line only if they have the same newest block.
      (member) => member.node.chain.head,
    )
    if (this.hasElections) this.printMembers((member) => scheduleText(present(member.schedule(), 'all nodes run DPoS')))
  }

  /**
   * Prints a description of each node. Nodes share a line if they have the same description and the same result of
   * `distinguish`, which is not printed.
   */
  private printMembers(
    describe: (member: ChainMember) => string,
    distinguish: (member: ChainMember) => string = () => '',
  ): void {
    const lines = new Map<string, { readonly text: string; readonly ids: NodeId[] }>()
    for (const member of this.members.values()) {
      const text = describe(member)
      const key = `${text} ${distinguish(member)}`
      const line = lines.get(key) ?? { text, ids: [] }
      line.ids.push(member.id)
      lines.set(key, line)
    }

    const agreement = lines.size === 1 ? ': the same' : ''
    for (const { text, ids } of lines.values()) this.print(`${text}${agreement} at ${ids.join(', ')}`)
  }

  /**
   * Waits until all nodes are this many blocks past the chain that is now the longest. A node that is cut off from all
   * producers would never get there, so it is reported instead.
   */
  private async wait(blocks: number): Promise<void> {
    const members = [...this.members.values()]
    const wanted = Math.max(...members.map(({ height }) => height)) + blocks
    const canGrow = ({ id }: ChainMember): boolean => this.connectedTo(id).some(({ produces }) => produces)
    while (!this.isOver && members.some((member) => member.height < wanted && canGrow(member))) await sleep(pollMs)

    const stuck = members.filter(({ height }) => height < wanted).map(({ id }) => id)
    if (!this.isOver && stuck.length > 0) this.print(`no producer can reach ${stuck.join(', ')}`)

    // The last block may have caused reorganizations. Let them be printed before the next command runs.
    await sleep(reorganizationBatchMs + pollMs)
  }
}

function scheduleText({ current, next }: Schedule): string {
  const elected = next === undefined ? '' : ` (elected next: ${next.join(', ')})`
  return `producers ${current.join(', ')}${elected}`
}

/** A short name for a payment: the first digits of its digest. */
function paymentName(payment: Payment): string {
  return paymentId(payment).slice(0, 4)
}

const listedMax = 8

/** Lists heights, or only their range if there are many. */
function listed(heights: readonly number[]): string {
  return heights.length > listedMax ? `${heights[0]} to ${heights.at(-1)}` : heights.join(', ')
}
