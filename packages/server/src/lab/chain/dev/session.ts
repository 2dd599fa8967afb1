import { setTimeout as sleep } from 'node:timers/promises'
import { present } from 'synod/internal/core'
import type { NodeId, Signs } from 'synod/internal/core'
import { paymentId, signPayment } from 'synod/internal/chain'
import type { ChainBlock, Payment } from 'synod/internal/chain'
import { messageOf, UsageError } from '../../../config/exit.ts'
import { helpText, parseCommand } from './commands.ts'
import type { DevCommand } from './commands.ts'
import { ChainMember, lifetime } from './member.ts'
import type { MemberEvents, Reorganization } from './member.ts'

/** Reorganizations within this time are reported together. */
const batchMs = 100
/** How long to wait for a payment to reach all connected nodes before reporting which ones have it. */
const propagationMs = 1000
const pollMs = 10
/** The blocks of each side of a partition have a column of this width. */
const columnWidth = 20

/** Executes commands on a chain's nodes, and reports what happens to the chain. */
export class ChainSession implements MemberEvents {
  readonly members: ReadonlyMap<NodeId, ChainMember>
  private readonly keys: ReadonlyMap<string, Signs>
  private readonly accounts: readonly string[]
  private readonly print: (line: string) => void
  private groups: readonly (readonly NodeId[])[]
  private readonly reported = new Set<string>()
  private reorganizations: Reorganization[] = []
  /** Payments that this session has made, and that may still get into a chain. */
  private readonly payments = new Set<Payment>()
  private isOver = false

  constructor(
    ids: readonly NodeId[],
    keys: ReadonlyMap<string, Signs>,
    accounts: readonly string[],
    print: (line: string) => void,
  ) {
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

  // Events

  found(member: NodeId, height: number, { id, producer, payments }: ChainBlock): void {
    if (this.reported.has(id)) return
    this.reported.add(id)
    const column = this.groups.findIndex((group) => group.includes(member))
    const names = payments.map((payment) => nameOf(payment))
    const text = `#${height} ${producer ?? ''}${names.length === 0 ? '' : `: ${names.join(', ')}`}`
    this.print(column === 0 ? text : `${' '.repeat(column * columnWidth - 2)}| ${text}`)
  }

  reorganized(change: Reorganization): void {
    if (this.reorganizations.length === 0) setTimeout(() => this.reportReorganizations(), batchMs)
    this.reorganizations.push(change)
  }

  private reportReorganizations(): void {
    const byText = new Map<string, NodeId[]>()
    for (const { member, undone, redone } of this.reorganizations.splice(0)) {
      const text = `undo ${listed(undone)}; redo ${listed(redone)}`
      byText.set(text, [...(byText.get(text) ?? []), member])
    }
    for (const [text, ids] of byText)
      this.print(`${ids.toSorted().join(', ')} ${ids.length === 1 ? 'reorganizes' : 'reorganize'}: ${text}`)
    this.reportDroppedPayments()
  }

  /** Reports payments that every node has dropped. They can no longer enter any chain. */
  private reportDroppedPayments(): void {
    for (const payment of this.payments) {
      const members = [...this.members.values()]
      if (members.some((member) => member.has(payment))) continue
      this.payments.delete(payment)
      const other = members.map((member) => member.paymentOf(payment)).find((one) => one !== undefined)
      const why =
        other === undefined
          ? `${payment.from} can no longer make it`
          : `payment ${payment.sequence} of ${payment.from} is ${nameOf(other)}`
      this.print(`${nameOf(payment)} is dropped: ${why}`)
    }
  }

  // Commands

  /** Stops the command that is running. */
  end(): void {
    this.isOver = true
  }

  /** Returns false if the session should end. */
  async execute(line: string): Promise<boolean> {
    try {
      const command = parseCommand(line, [...this.members.keys()], this.accounts)
      if (command !== undefined) await this.run(command)
      return command?.type !== 'quit' && !this.isOver
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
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
      case 'accounts':
        return this.printMembers((member) => {
          const { ledger } = member.node.chain
          return this.accounts.map((account) => `${account} ${ledger.account(account).balance}`).join(', ')
        })
      case 'status':
        return this.printMembers(
          (member) => `${member.height} blocks, ${member.decided} of them decided`,
          // Two chains may have the same length.
          (member) => member.node.chain.head,
        )
      case 'wait':
        return this.wait(command.blocks)
      case 'help':
        return this.print(helpText)
      case 'quit':
        return undefined
    }
  }

  private async pay({ from, to, amount, at }: Extract<DevCommand, { type: 'pay' }>): Promise<void> {
    const member = present(this.members.get(at), `${at} is a member`)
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
    const group = this.groupOf(at).map((id) => present(this.members.get(id), `${id} is a member`))
    for (let waited = 0; waited < propagationMs && !group.every((one) => one.has(payment)); waited += pollMs)
      await sleep(pollMs)
    const having = group.filter((one) => one.has(payment)).map(({ id }) => id)
    this.print(`${nameOf(payment)}: pending at ${having.join(', ')}`)
  }

  /** Prints a description of each node. Nodes with the same description and subject share a line. */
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

  private async wait(blocks: number): Promise<void> {
    const members = [...this.members.values()]
    const wanted = Math.max(...members.map(({ height }) => height)) + blocks
    while (!this.isOver && members.some(({ height }) => height < wanted)) await sleep(pollMs)
    // Lets reorganizations caused by the last block be reported first.
    await sleep(batchMs + pollMs)
  }
}

/** A short name for a payment: the first digits of its digest. */
function nameOf(payment: Payment): string {
  return paymentId(payment).slice(0, 4)
}

const listedMax = 8

function listed(heights: readonly number[]): string {
  const [first, last] = [heights[0], heights.at(-1)]
  return heights.length > listedMax ? `${first} to ${last}` : heights.join(', ')
}
