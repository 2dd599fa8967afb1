import { setTimeout as sleep } from 'node:timers/promises'
import { present } from 'synod/internal/core'
import type { NodeId, Signs } from 'synod/internal/core'
import { signPayment } from 'synod/internal/chain'
import { CommandError, messageOf, UsageError } from '../../../base/exit.ts'
import { helpText, parseCommand } from './commands.ts'
import type { DevCommand } from './commands.ts'
import { ChainMember } from './member.ts'
import { Partition } from './partition.ts'
import { ChainReporter, paymentName, reorganizationBatchMs } from './reporter.ts'
import { accountLines, heightLines, producerLines } from './status-text.ts'

/** A payment expires after this many blocks. */
const paymentLifetime = 100
/** How long to wait for a payment to reach all connected nodes before reporting which ones have it. */
const propagationMs = 1000
const pollMs = 10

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
 * Executes the commands of `synod chain dev`. Its `reporter` prints what happens to the chain in the meantime.
 *
 * A `ChainMember` is the session's handle on one node, and `member.node` is the protocol instance that runs there.
 */
export class ChainSession {
  readonly members: Map<NodeId, ChainMember>
  private readonly startJoiner: SessionParts['startJoiner']
  private readonly keys: ReadonlyMap<string, Signs>
  private readonly accounts: readonly string[]
  private readonly print: (line: string) => void
  /** Until the user splits the network, all nodes are on one side. */
  private partition: Partition
  private readonly reporter: ChainReporter
  private isOver = false

  constructor(ids: readonly NodeId[], { keys, accounts, print, startJoiner }: SessionParts) {
    this.startJoiner = startJoiner
    this.keys = keys
    this.accounts = accounts
    this.print = print
    this.partition = new Partition([ids])

    this.members = new Map()
    const sideIndexOf = (id: NodeId): number => this.partition.sideIndexOf(id)
    this.reporter = new ChainReporter({ members: this.members, sideIndexOf, print })
    for (const id of ids) this.members.set(id, new ChainMember(id, this.reporter))
  }

  canReach(a: NodeId, b: NodeId): boolean {
    return this.partition.sideOf(a).includes(b)
  }

  /** The nodes that this one exchanges blocks with, including itself. */
  private connectedTo(id: NodeId): ChainMember[] {
    return this.partition.connectedTo(id).map((peer) => this.member(peer))
  }

  private member(id: NodeId): ChainMember {
    return present(this.members.get(id), `${id} is a member`)
  }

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
        this.partition = new Partition(command.groups)
        return undefined
      case 'heal':
        this.partition = new Partition([[...this.members.keys()]])
        return undefined
      case 'join':
        return this.join(command.node)
      case 'elect':
        return this.elect(command)
      case 'accounts':
        return this.printLines(accountLines([...this.members.values()], this.accounts))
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
      // The chain's ID, which is that of its genesis block.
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

    this.reporter.track(payment)

    const connected = this.connectedTo(at)
    const hasSpread = (): boolean => connected.every((peer) => peer.has(payment))
    for (let waited = 0; waited < propagationMs && !hasSpread(); waited += pollMs) await sleep(pollMs)

    const holders = connected.filter((peer) => peer.has(payment)).map(({ id }) => id)
    this.print(`${paymentName(payment)}: pending at ${holders.join(', ')}`)
  }

  /** Starts a new node, and waits until it has caught up. If it cannot start, the session goes on without it. */
  private async join(id: NodeId): Promise<void> {
    const partitionBefore = this.partition
    // The new node joins one side of the partition. It has caught up once it is as far as the slowest node there.
    const heightToReach = Math.min(...partitionBefore.sideForJoiners.map((peer) => this.member(peer).height))

    const joiner = new ChainMember(id, this.reporter)
    this.members.set(id, joiner)
    this.partition = partitionBefore.withJoiner(id)

    try {
      await this.startJoiner(joiner)
    } catch (error) {
      this.members.delete(id)
      this.partition = partitionBefore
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
    const members = [...this.members.values()]
    this.printLines(heightLines(members))
    if (this.hasElections) this.printLines(producerLines(members))
  }

  private printLines(lines: readonly string[]): void {
    for (const line of lines) this.print(line)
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
