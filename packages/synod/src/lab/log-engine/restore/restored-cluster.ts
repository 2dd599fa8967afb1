import { generationOf, isJoint, present, type Milliseconds, type NodeId } from '../../../core/index.ts'
import { defaultMemberOptions, Member, type MemberOptions } from '../../../member/index.ts'
import type { RestoreContext } from '../../../simulator/index.ts'
import { tallyOperation, TallyWorld, type EngineParts, type TallyContext } from '../../../testing/index.ts'

/** How long the cluster may take for anything that it must achieve, in election timeouts. */
const patienceTimeouts = 60

const ignoreOutcome: TallyContext = { applied: () => {}, failed: () => {}, readable: () => {} }

/**
 * The cluster of a restore, with its supervisor and one client. The state is a list of numbers. The client writes a
 * number only after the last one has had its response, so each write may depend on all earlier ones.
 */
export class RestoredCluster<Message, Durable> extends TallyWorld<Message, Durable> {
  readonly electionTimeout: Milliseconds
  readonly engineParts: EngineParts<Message, Durable>
  /** The current voters. */
  voters: readonly NodeId[]
  /** The client's writes that have succeeded, in order. */
  readonly acknowledged: number[] = []
  /** The name that the operator gives the restore, or undefined for an unnamed consent. */
  restoreName: string | undefined
  /** The value of `acceptRevertedMajority` that each member gets at its next start. */
  private readonly consents: Map<NodeId, string | true>
  private nextValue = 1

  constructor(
    nodes: readonly NodeId[],
    engine: EngineParts<Message, Durable>,
    options: Partial<MemberOptions>,
    context: Pick<RestoreContext, 'restore' | 'log' | 'beat'>,
  ) {
    const { restore, log = () => undefined } = context
    const consents = new Map<NodeId, string | true>()
    super(nodes, engine, { seed: restore.seed, log, options }, (parts) => {
      const acceptRevertedMajority = consents.get(parts.options.self) ?? false
      return new Member({ ...parts, options: { ...parts.options, acceptRevertedMajority } })
    })

    this.electionTimeout = options.electionTimeout ?? defaultMemberOptions.electionTimeout
    this.engineParts = engine
    this.voters = nodes
    this.consents = consents
    this.onEvent = ({ id, halted }) => {
      context.beat()
      if (halted?.code === 'reverted') this.schedule.after(0, () => this.supervise(id))
    }
  }

  /** A member halts when it notices that it runs on an older copy, and its supervisor starts it again. */
  private supervise(id: NodeId): void {
    const node = this.node(id)
    const isStillHalted = node.member !== undefined && node.halted !== undefined
    if (!isStillHalted) return

    this.kill(id)
    this.start(id)
  }

  /** Starts a stopped member with the operator's consent to a recovery. */
  startConsenting(id: NodeId): void {
    this.consents.set(id, this.restoreName ?? true)
    this.start(id)
  }

  /** Runs until the condition holds, and returns false if it does not in time. */
  eventually(condition: () => boolean): boolean {
    return this.run(patienceTimeouts * this.electionTimeout, condition)
  }

  /** Waits for a leader, which a cluster without faults must elect. */
  awaitLeader(): NodeId {
    this.eventually(() => this.leader() !== undefined)
    return present(this.leader(), 'a healthy cluster elects a leader')
  }

  /** Writes the next number at the leader. Returns false if no write is acknowledged in time. */
  tryWrite(within: Milliseconds = patienceTimeouts * this.electionTimeout): boolean {
    const deadline = this.now + within
    while (this.now < deadline) {
      this.runUntil(deadline, () => this.leader() !== undefined)
      const leader = this.leader()
      if (leader === undefined) return false

      const value = this.nextValue++
      const response = this.put(leader, value, deadline - this.now)
      if (typeof response === 'number') {
        this.acknowledged.push(value)
        return true
      }
      this.run(this.electionTimeout / 10)
    }
    return false
  }

  /** Writes this many numbers, which a cluster with a healthy majority must acknowledge. */
  write(count: number): void {
    for (let i = 0; i < count; i++) if (!this.tryWrite()) throw new Error('a healthy majority accepts writes')
  }

  /** Submits a number for another client, which does not wait for the response. */
  submitUnawaited(id: NodeId): void {
    const operation = tallyOperation(this.nextValue++)
    this.act(id, () => this.runningMember(id).submit(operation, ignoreOutcome))
  }

  /** Cuts the leader's links to the others, and fills its log with proposals that they never get. */
  cutOffWithProposals(leader: NodeId): void {
    for (const id of this.voters) this.cut.add(`${leader}>${id}`)

    for (let i = 0; i < this.runningMember(leader).options.proposals.undecided; i++) {
      this.submitUnawaited(leader)
      this.run(5)
    }
  }

  /** Whether each voter runs, is intact, and knows exactly the current voters. */
  get isHealthy(): boolean {
    const expectedVoters = this.voters.toSorted().join()
    return this.voters.every((id) => {
      const member = this.isUp(id) ? this.runningMember(id) : undefined
      if (member?.state.runsEngine !== true) return false

      const { repairing, membership } = member.status
      return !repairing && !isJoint(membership) && membership.voters.join() === expectedVoters
    })
  }

  /** Whether some voter has entered the term of a recovery election. */
  get hasBegunRecovery(): boolean {
    return this.voters.some((id) => generationOf(this.member(id)?.status.term ?? 0) > 0)
  }

  /** The numbers that the member has applied since its latest start. */
  listOf(id: NodeId): readonly number[] {
    return this.machines.get(id)?.operations ?? []
  }

  /** Waits until all voters are healthy and have the same list, and returns it. Returns undefined if they do not. */
  agreedList(): readonly number[] | undefined {
    const listOf = (id: NodeId): readonly number[] => this.listOf(id)
    const lastWrite = this.acknowledged.at(-1)
    const isCaughtUp = (id: NodeId): boolean => listOf(id).some((value) => value === lastWrite)
    const haveSameList = (): boolean => new Set(this.voters.map((id) => listOf(id).join())).size === 1

    const agrees = this.eventually(() => this.isHealthy && this.voters.every(isCaughtUp) && haveSameList())
    return agrees ? this.voters.map(listOf)[0] : undefined
  }

  /** Describes the voters, for the report of a violation. */
  describeVoters(): string {
    const describe = (id: NodeId): string => {
      const { member, halted } = this.node(id)
      if (member === undefined || halted !== undefined) return `${id} is down (${halted?.message ?? 'stopped'})`

      const { term, decided, lastIndex, repairing } = member.status
      return `${id} has decided ${decided} of ${lastIndex} in term ${term}${repairing ? ', and is under repair' : ''}`
    }
    return this.voters.map(describe).join('; ')
  }
}
