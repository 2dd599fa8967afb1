import type { NodeId } from 'synod/internal/core'
import type { Plan, Violation } from 'synod/internal/simulator'
import { genericMeaning, genericRunLens } from '../lenses/parts/generic.ts'
import type { Tape } from '../server.ts'
import { cutsOf, faultStory, violationEvent, type Cuts, type TimedEvent } from './faults.ts'
import type { Message } from './message.ts'
import { phrase } from './phrase.ts'
import { typicalLatencyOf, type Recorded, type StateSample, type Timeout } from './recording.ts'

/** A run of a user's own protocol, from the recording in its replay file. It can be viewed but not changed. */
export class TapedRecording implements Recorded {
  readonly plan = undefined
  readonly unit = 'ms'
  readonly isOver = true
  readonly liars = []
  readonly calls = []
  readonly typicalLatency: number
  readonly lens: Recorded['lens']
  readonly members: readonly NodeId[]
  readonly now: number
  readonly trace: string
  readonly violation: Violation | undefined
  readonly messages: readonly Message[]
  readonly story: readonly TimedEvent[]
  readonly cuts: readonly Cuts[]
  private readonly text: string
  private readonly seen: ReadonlyMap<NodeId, StateSample[]>

  constructor(text: string, plan: Plan, tape: Tape) {
    const { changes, messages, violation, end } = tape
    const lens = genericRunLens(plan.protocol)
    this.text = text
    this.lens = lens
    this.typicalLatency = typicalLatencyOf(plan)
    this.members = plan.nodes
    this.now = end
    this.trace = tape.trace
    this.violation = violation
    this.cuts = cutsOf(plan)
    this.messages = messages.map(({ from, to, sent, arrives, content }) =>
      Object.assign({ from, to, sent, arrives, isMissed: false }, genericMeaning(content)),
    )
    this.seen = new Map(plan.nodes.map((id) => [id, []]))
    const story: TimedEvent[] = [
      ...faultStory(plan, undefined),
      ...plan.operations.map(({ at, node, operation }): TimedEvent => {
        return { at, phrase: phrase`A client asks ${[node]}: ${lens.describe(operation)}`, tone: 'calm' }
      }),
    ]
    const decisions = new Map<NodeId, number>()
    for (const { at, id, node } of changes) {
      this.seen.get(id)?.push({ at, look: node && lens.look(node, plan.nodes) })
      if (node === undefined) continue
      for (const value of node.decided.slice(decisions.get(id)))
        story.push({ at, phrase: phrase`${[id]} decides ${lens.describe(value)}`, tone: 'leads', isKeyEvent: true })
      decisions.set(id, node.decided.length)
    }
    if (violation !== undefined) story.push({ at: end, ...violationEvent(violation, plan.nodes) })
    this.story = story.filter(({ at }) => at <= end).toSorted((a, b) => a.at - b.at)
  }

  /** The whole run is known from the start. */
  advance(): void {}
  async finish(): Promise<void> {}

  samples(id: NodeId): readonly StateSample[] {
    return this.seen.get(id) ?? []
  }

  timeouts(): readonly Timeout[] {
    return []
  }

  artefact(): string {
    return this.text
  }
}
