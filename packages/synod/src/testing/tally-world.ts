import type { Failure, MembershipChange, NodeId } from '../core/index.ts'
import type { Member, MemberParts, MembershipChanged } from '../member/index.ts'
import { MemberWorld, type EngineParts, type MemberWorldOptions } from './member-world.ts'
import { TallyMachine, tallyOperation, type TallyContext } from './tally-machine.ts'

/** Members with a tally as state machine, and clients that wait for their responses. */
export class TallyWorld<
  Message,
  Durable,
  Running extends Member<Message, Durable, TallyContext> = Member<Message, Durable, TallyContext>,
> extends MemberWorld<Message, Durable, TallyContext, Running> {
  readonly members: readonly NodeId[]
  readonly machines: Map<NodeId, TallyMachine>
  readonly logs: string[]

  constructor(
    members: readonly NodeId[],
    parts: EngineParts<Message, Durable>,
    options: Partial<MemberWorldOptions<Message, Durable, TallyContext>> = {},
    create?: (parts: MemberParts<Message, Durable, TallyContext>) => Running,
  ) {
    const machines = new Map<NodeId, TallyMachine>()
    const logs: string[] = []
    const made = {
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
    super(made, parts, create)
    this.members = members
    this.machines = machines
    this.logs = logs
  }

  startAll(): void {
    for (const id of this.members) this.start(id)
    if (!this.run(10_000, () => this.leader() !== undefined))
      throw new Error('no member was elected within ten seconds')
  }

  /** Submits an operation, runs the world until it completes, and returns the result. */
  put(id: NodeId, value: number, timeout = 20_000): number | Failure | undefined {
    let answer: number | Failure | undefined
    this.present(id).submit(tallyOperation(value), {
      applied: (position) => (answer = position),
      failed: (error) => (answer = error),
      readable: () => undefined,
    })
    this.run(timeout, () => answer !== undefined)
    return answer
  }

  puts(from: number, to: number, at = (): NodeId => this.leader() ?? 'a'): void {
    for (let value = from; value <= to; value++) {
      const answer = this.put(at(), value)
      if (typeof answer !== 'number') throw new Error(`put ${value} was not acknowledged`, { cause: answer })
    }
  }

  read(id: NodeId): readonly number[] | Failure | undefined {
    let answer: readonly number[] | Failure | undefined
    this.present(id).read({
      applied: () => undefined,
      failed: (error) => (answer = error),
      readable: (all) => (answer = [...all]),
    })
    this.run(20_000, () => answer !== undefined)
    return answer
  }

  /** Changes the membership, runs the world until the change completes, and returns the result. */
  change(at: NodeId, ...changes: MembershipChange[]): MembershipChanged | Failure | undefined {
    let answer: MembershipChanged | Failure | undefined
    this.present(at).change(changes, (outcome) => (answer = outcome))
    this.run(20_000, () => answer !== undefined)
    return answer
  }

  present(id: NodeId): Running {
    const member = this.member(id)
    if (member === undefined) throw new Error(`${id} is not running`)
    return member
  }

  followers(): NodeId[] {
    return this.members.filter((id) => id !== this.leader())
  }

  isolate(id: NodeId): void {
    for (const other of this.members) {
      this.cut.add(`${id}>${other}`)
      this.cut.add(`${other}>${id}`)
    }
  }

  partition(...sides: readonly (readonly NodeId[])[]): void {
    for (const side of sides)
      for (const id of side) for (const other of this.members) if (!side.includes(other)) this.cut.add(`${id}>${other}`)
  }

  heal(): void {
    this.cut.clear()
  }

  agree(): boolean {
    return this.run(
      20_000,
      () => new Set(this.members.map((id) => this.machines.get(id)?.operations.join())).size === 1,
    )
  }
}
