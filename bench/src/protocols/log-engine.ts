import type { Milliseconds, NodeId } from 'synod/internal/core'
import type { Member } from 'synod/internal/member'
import { MemberWorld, TallyMachine, tallyOperation, type EngineParts, type TallyContext } from 'synod/internal/testing'
import { names, stepsIn, times, type Steps } from './steps.ts'

/** The cost of one operation of a log engine. */
export interface EngineCost {
  /** Messages until the operation is complete, and those that it causes afterwards. */
  readonly messages: number
  readonly after: number
  readonly steps: Steps
}

/** Long enough for an election, a command and a read to fit between two heartbeats. */
export const timing: { readonly electionTimeoutMin: Milliseconds; readonly heartbeatInterval: Milliseconds } = {
  electionTimeoutMin: 10_000,
  heartbeatInterval: 1000,
}

/** After this time no message is left in flight, and idle members have recorded their commit index. */
const quiet: Milliseconds = 110

/** Production members in a simulation without faults, which is idle between heartbeats. */
export class QuietCluster<Message, Durable> {
  private readonly world: MemberWorld<Message, Durable, TallyContext>
  private readonly machines = new Map<NodeId, TallyMachine>()
  private readonly n: number
  /** The time at which each frame was sent. */
  private readonly sent: Milliseconds[] = []

  constructor(parts: EngineParts<Message, Durable>, n: number) {
    this.n = n
    this.world = new MemberWorld(
      {
        ...times,
        seed: 1,
        nodes: names(n),
        machine: (id) => this.machine(id),
        // Count only the protocol's messages: none is deferred, and members exchange no watermarks or health reports.
        options: { electionTimeout: timing.electionTimeoutMin, newsDelay: 0, watermarks: false, fastFailover: false },
      },
      parts,
    )
    this.world.onFrame = () => {
      this.sent.push(this.world.now)
      return true
    }
  }

  private machine(id: NodeId): TallyMachine {
    const machine = new TallyMachine()
    this.machines.set(id, machine)
    return machine
  }

  /** The cost from the first candidate's first message to its leadership. */
  elect(): EngineCost {
    for (const id of this.world.nodes.keys()) this.world.start(id)
    if (!this.awaitLeader()) throw new Error('no leader was elected')

    const cost = this.costSince(this.sent[0] ?? this.world.now)
    // Skip the startup traffic, and stop halfway between two heartbeats.
    this.world.run(timing.heartbeatInterval / 2)
    return cost
  }

  /** The cost of a command until its leader knows that it is decided. */
  put(): EngineCost {
    let known = false
    return this.measure(
      (member) => member.submit(tallyOperation(1), { ...ignored, applied: () => (known = true) }),
      () => known,
    )
  }

  /** The cost of a command until all members know that it is decided. */
  putEverywhere(): EngineCost {
    const before = this.applied()
    return this.measure(
      (member) => member.submit(tallyOperation(1), ignored),
      () => this.applied() === before + this.n,
    )
  }

  /** The cost of a linearizable read at the leader. */
  read(): EngineCost {
    let known = false
    return this.measure(
      (member) => member.read({ ...ignored, readable: () => (known = true) }),
      () => known,
    )
  }

  /** Whether a command is still decided after `crashed` followers have crashed. */
  decidesWithout(crashed: number): boolean {
    const leader = this.world.leader()
    const others = [...this.world.nodes.keys()].filter((id) => id !== leader)
    for (const id of others.slice(0, crashed)) this.world.kill(id)

    let known = false
    this.callLeader((member) => member.submit(tallyOperation(1), { ...ignored, applied: () => (known = true) }))
    return this.world.run(3 * timing.electionTimeoutMin, () => known)
  }

  private awaitLeader(): boolean {
    return this.world.run(3 * timing.electionTimeoutMin, () => this.world.leader() !== undefined)
  }

  private applied(): number {
    return [...this.machines.values()].reduce((sum, { operations }) => sum + operations.length, 0)
  }

  private measure(operation: (member: Leader<Message, Durable>) => void, isDone: () => boolean): EngineCost {
    const began = this.world.now
    this.callLeader(operation)
    if (!this.world.run(quiet, isDone)) throw new Error('the operation did not complete')
    return this.costSince(began)
  }

  private callLeader(operation: (member: Leader<Message, Durable>) => void): void {
    const leader = this.world.leader()
    const member = leader === undefined ? undefined : this.world.member(leader)
    if (leader === undefined || member === undefined) throw new Error('there is no leader')
    this.world.act(leader, () => operation(member))
  }

  /** Returns the cost of the operation that has just completed. Frames sent from now on count as `after`. */
  private costSince(began: Milliseconds): EngineCost {
    const { now } = this.world
    this.world.run(quiet)

    const after = this.sent.filter((at) => at >= now).length
    return { messages: this.sent.filter((at) => at >= began).length - after, after, steps: stepsIn(now - began) }
  }
}

type Leader<Message, Durable> = Member<Message, Durable, TallyContext>

const ignored: TallyContext = { applied: () => undefined, readable: () => undefined, failed: () => undefined }
