import type { Failure, MembershipChange, NodeId } from '../core/index.ts'
import type { Member, MemberParts, MembershipChanged } from '../member/index.ts'
import { MemberWorld, type EngineParts, type MemberWorldOptions } from './member-world.ts'
import { TallyMachine, tallyOperation, type TallyContext } from './tally-machine.ts'

/** How long a client waits for a response, in simulated milliseconds. */
const timeoutMs = 20_000

/**
 * A simulated cluster for tests of members and engines. Its state machine is a tally, which is the list of the numbers
 * that were put. Methods such as `put` and `read` act as a client: they run the world until the response arrives, and
 * return undefined if none does.
 */
export class TallyWorld<
  Message,
  Durable,
  Running extends Member<Message, Durable, TallyContext> = Member<Message, Durable, TallyContext>,
> extends MemberWorld<Message, Durable, TallyContext, Running> {
  readonly members: readonly NodeId[]
  /** The state machine of each member's latest start. */
  readonly machines: Map<NodeId, TallyMachine>
  /** The members' log lines, each as `id level message`. */
  readonly logs: string[]

  /** `parts` is the engine with its codec. Pass `create` to run a subclass of `Member`. */
  constructor(
    members: readonly NodeId[],
    parts: EngineParts<Message, Durable>,
    options: Partial<MemberWorldOptions<Message, Durable, TallyContext>> = {},
    create?: (parts: MemberParts<Message, Durable, TallyContext>) => Running,
  ) {
    // The callbacks below fill these collections. They begin as locals because `this` is not available before `super`.
    const machines = new Map<NodeId, TallyMachine>()
    const logs: string[] = []

    const worldOptions = {
      seed: 3,
      nodes: members,
      machine: (id: NodeId): TallyMachine => {
        const machine = new TallyMachine()
        machines.set(id, machine)
        return machine
      },
      log: (id: NodeId, level: string, message: string) => void logs.push(`${id} ${level} ${message}`),
      ...options,
    }
    super(worldOptions, parts, create)

    this.members = members
    this.machines = machines
    this.logs = logs
  }

  /** Starts all members, and runs until one of them leads. */
  startAll(): void {
    for (const id of this.members) this.start(id)

    const hasLeader = this.run(10_000, () => this.leader() !== undefined)
    if (!hasLeader) throw new Error('no member was elected within ten seconds')
  }

  /** Submits a number at a member. Returns its position in the tally, or the failure. */
  put(id: NodeId, value: number, timeout: number = timeoutMs): number | Failure | undefined {
    let response: number | Failure | undefined
    this.runningMember(id).submit(tallyOperation(value), {
      applied: (position) => (response = position),
      failed: (error) => (response = error),
      readable: () => undefined,
    })
    this.run(timeout, () => response !== undefined)
    return response
  }

  /**
   * Puts the numbers from `from` through `to`, one after another, and throws if one is not acknowledged. `at` chooses
   * the member for each put. The default is the current leader, or the member `a` while there is none.
   */
  puts(from: number, to: number, at = (): NodeId => this.leader() ?? 'a'): void {
    for (let value = from; value <= to; value++) {
      const response = this.put(at(), value)
      if (typeof response !== 'number') throw new Error(`put ${value} was not acknowledged`, { cause: response })
    }
  }

  /** Reads the whole tally at a member. */
  read(id: NodeId): readonly number[] | Failure | undefined {
    let response: readonly number[] | Failure | undefined
    this.runningMember(id).read({
      applied: () => undefined,
      failed: (error) => (response = error),
      readable: (all) => (response = [...all]),
    })
    this.run(timeoutMs, () => response !== undefined)
    return response
  }

  /** Changes the membership, runs the world until the change completes, and returns the result. */
  change(at: NodeId, ...changes: MembershipChange[]): MembershipChanged | Failure | undefined {
    let response: MembershipChanged | Failure | undefined
    this.runningMember(at).change(changes, (outcome) => (response = outcome))
    this.run(timeoutMs, () => response !== undefined)
    return response
  }

  /** @internal Returns the node's member. Throws if it was killed or has never started. */
  runningMember(id: NodeId): Running {
    const member = this.member(id)
    if (member === undefined) throw new Error(`${id} is not running`)
    return member
  }

  followers(): NodeId[] {
    return this.members.filter((id) => id !== this.leader())
  }

  /** Cuts all links to and from a member, until `heal`. The world's set `cut` names each link as `from>to`. */
  isolate(id: NodeId): void {
    for (const other of this.members) {
      this.cut.add(`${id}>${other}`)
      this.cut.add(`${other}>${id}`)
    }
  }

  /** For each side, cuts the links from its members to all others, until `heal`. With one side, the cut is one-way. */
  partition(...sides: readonly (readonly NodeId[])[]): void {
    for (const side of sides) {
      const outsiders = this.members.filter((id) => !side.includes(id))
      for (const id of side) for (const other of outsiders) this.cut.add(`${id}>${other}`)
    }
  }

  heal(): void {
    this.cut.clear()
  }

  /** @internal Runs until all members have the same tally. Returns false if they do not in time. */
  runUntilAgreed(): boolean {
    const tallies = (): (string | undefined)[] => this.members.map((id) => this.machines.get(id)?.operations.join())
    return this.run(timeoutMs, () => new Set(tallies()).size === 1)
  }
}
