import { setTimeout as sleep } from 'node:timers/promises'
import { present } from 'synod/internal/core'
import type { NodeId, Signs } from 'synod/internal/core'
import { paymentId, signPayment } from 'synod/internal/chain'
import type { BlockId, ChainBlock, Payment } from 'synod/internal/chain'
import { CommandError, messageOf, UsageError } from '../../../base/exit.ts'
import { founders, helpText, parseCommand } from './commands.ts'
import type { DevCommand } from './commands.ts'
import { ChainMember, lifetime } from './member.ts'
import type { MemberEvents, Reorganization, Schedule } from './member.ts'

/** Reorganizations within this time are reported together. */
const batchMs = 100
/** How long to wait for a payment to reach all connected nodes before reporting which ones have it. */
const propagationMs = 1000
const pollMs = 10
/** The blocks of each side of a partition have a column of this width. */
const columnWidth = 20

/** The dependencies of `ChainSession`. */
export interface SessionParts {
  readonly keys: ReadonlyMap<string, Signs>
  readonly accounts: readonly string[]
  readonly print: (line: string) => void
  /** Starts a joiner, and waits until it is connected or the session ends. Throws `CommandError`. */
  readonly startJoiner: (member: ChainMember) => Promise<void>
}

/** Executes the commands of `synod chain dev` on the chain's nodes, and prints what happens to the chain. */
export class ChainSession implements MemberEvents {
  readonly members: Map<NodeId, ChainMember>
  private readonly startJoiner: SessionParts['startJoiner']
  private readonly keys: ReadonlyMap<string, Signs>
  private readonly accounts: readonly string[]
  private readonly print: (line: string) => void
  /** The sides of the current partition. Without one, there is a single group. */
  private groups: readonly (readonly NodeId[])[]
  /** The IDs of the blocks that must not be printed again. */
  private readonly reported = new Set<string>()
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
    this.groups = [ids]
  }

  canReach(a: NodeId, b: NodeId): boolean {
    return this.groupOf(a).includes(b)
  }

  private groupOf(id: NodeId): readonly NodeId[] {
    return this.groups.find((group) => group.includes(id)) ?? []
  }

  /** The nodes that this one exchanges blocks with, including itself. Joiners hear each other only through a founder. */
  private connectedTo(id: NodeId): ChainMember[] {
    const group = this.groupOf(id)
    const ids = group.some((peer) => founders.includes(peer)) ? group : [id]
    return ids.map((peer) => this.member(peer))
  }

  private member(id: NodeId): ChainMember {
    return present(this.members.get(id), `${id} is a member`)
  }

  // Events

  restored(blocks: readonly BlockId[]): void {
    // These blocks are from an earlier session, so they are not printed, not even when a joiner fetches them.
    for (const id of blocks) this.reported.add(id)
  }

  found(member: NodeId, height: number, { id, parent, producer, payments }: ChainBlock): void {
    if (this.reported.has(id)) return
    this.reported.add(id)

    // Each side of a partition prints its blocks in its own column.
    const column = this.groups.findIndex((group) => group.includes(member))
    const names = payments.map((payment) => nameOf(payment))
    const contents = names.length === 0 ? '' : `: ${names.join(', ')}`
    const text = `#${height} ${producer ?? ''}${contents}`
    this.print(column === 0 ? text : `${' '.repeat(column * columnWidth - 2)}| ${text}`)

    // In delegated proof of stake, a block may change the producers. Other chains have no schedule.
    const before = this.members.get(member)?.schedule(parent)?.current.join(', ')
    const after = this.members.get(member)?.schedule(id)?.current.join(', ')
    if (before !== undefined && after !== before) this.print(`the producers after block ${height} are ${after}`)
  }

  reorganized(change: Reorganization): void {
    if (this.reorganizations.length === 0) setTimeout(() => this.reportReorganizations(), batchMs)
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

  /** Reports payments that every node has dropped. They can no longer enter any chain. */
  private reportDroppedPayments(): void {
    for (const payment of this.payments) {
      const members = [...this.members.values()].filter(({ hasStarted }) => hasStarted)
      if (members.some((member) => member.has(payment))) continue

      this.payments.delete(payment)

      const rivals = members.map((member) => member.paymentOf(payment))
      const rival = rivals.find((candidate) => candidate !== undefined)
      const reason =
        rival === undefined
          ? `${payment.from} can no longer make it`
          : `payment ${payment.sequence} of ${payment.from} is ${nameOf(rival)}`
      this.print(`${nameOf(payment)} is dropped: ${reason}`)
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
        this.groups = command.groups
        return undefined
      case 'heal':
        this.groups = [[...this.members.keys()]]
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
      case 'quit':
        return undefined
    }
  }

  private async pay({ from, to, amount, at }: Extract<DevCommand, { type: 'pay' }>): Promise<void> {
    const member = this.member(at)
    const { chain, state } = member.node
    const order = {
      chain: state.ledger.chain,
      from,
      to,
      amount,
      sequence: chain.pool.account(from).sequence + 1,
      expiry: chain.ledger.height + lifetime,
    }
    const payment = signPayment(order, present(this.keys.get(from), `${from} has a key`))

    if (!member.pay(payment))
      throw new UsageError(`the payment was rejected: ${from} has ${chain.pool.account(from).balance} at node ${at}`)

    this.payments.add(payment)

    const group = this.connectedTo(at)
    const hasSpread = (): boolean => group.every((peer) => peer.has(payment))
    for (let waited = 0; waited < propagationMs && !hasSpread(); waited += pollMs) await sleep(pollMs)

    const holders = group.filter((peer) => peer.has(payment)).map(({ id }) => id)
    this.print(`${nameOf(payment)}: pending at ${holders.join(', ')}`)
  }

  /** Starts a joiner on a's side of any partition, and waits until it has that side's blocks. */
  private async join(id: NodeId): Promise<void> {
    const groupsBefore = this.groups
    const side = this.groupOf(present(founders[0], 'a chain has founders'))
    const height = Math.min(...side.map((peer) => this.member(peer).height))

    const joiner = new ChainMember(id, this)
    this.members.set(id, joiner)
    this.groups = this.groups.map((group) => (group === side ? [...group, id] : group))

    try {
      await this.startJoiner(joiner)
    } catch (error) {
      this.members.delete(id)
      this.groups = groupsBefore
      throw error
    }

    while (!this.isOver && joiner.height < height) await sleep(pollMs)

    // Lets its reorganizations and decisions be reported first.
    await sleep(batchMs + pollMs)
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
      (member) => `${member.height} blocks, ${member.decided} of them decided`,
      // Two chains may have the same length.
      (member) => member.node.chain.head,
    )
    if (this.hasElections) this.printMembers((member) => scheduleText(present(member.schedule(), 'all nodes run DPoS')))
  }

  /**
   * Prints a description of each node. Nodes with the same description share a line, unless `subjectOf`, which is not
   * printed, tells them apart.
   */
  private printMembers(
    describe: (member: ChainMember) => string,
    subjectOf: (member: ChainMember) => string = () => '',
  ): void {
    const groups = new Map<string, { readonly text: string; readonly ids: NodeId[] }>()
    for (const member of this.members.values()) {
      const text = describe(member)
      const name = `${text} ${subjectOf(member)}`
      const group = groups.get(name) ?? { text, ids: [] }
      group.ids.push(member.id)
      groups.set(name, group)
    }

    for (const { text, ids } of groups.values())
      this.print(`${text}${groups.size === 1 ? ': the same' : ''} at ${ids.join(', ')}`)
  }

  /** Waits until every node that can get new blocks is this many blocks past the longest chain. */
  private async wait(blocks: number): Promise<void> {
    const members = [...this.members.values()]
    const wanted = Math.max(...members.map(({ height }) => height)) + blocks
    const canGrow = ({ id }: ChainMember): boolean => this.connectedTo(id).some(({ produces }) => produces)
    while (!this.isOver && members.some((member) => member.height < wanted && canGrow(member))) await sleep(pollMs)

    const stuck = members.filter(({ height }) => height < wanted).map(({ id }) => id)
    if (!this.isOver && stuck.length > 0) this.print(`no producer can reach ${stuck.join(', ')}`)

    // Lets reorganizations caused by the last block be reported first.
    await sleep(batchMs + pollMs)
  }
}

function scheduleText({ current, next }: Schedule): string {
  const elected = next === undefined ? '' : ` (elected next: ${next.join(', ')})`
  return `producers ${current.join(', ')}${elected}`
}

/** A short name for a payment: the first digits of its digest. */
function nameOf(payment: Payment): string {
  return paymentId(payment).slice(0, 4)
}

const listedMax = 8

/** Lists heights, or only their range if there are many. */
function listed(heights: readonly number[]): string {
  return heights.length > listedMax ? `${heights[0]} to ${heights.at(-1)}` : heights.join(', ')
}
