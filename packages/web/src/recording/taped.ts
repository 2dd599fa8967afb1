import type { NodeId } from 'synod/internal/core'
import type { Plan, Violation } from 'synod/internal/simulator'
import { genericMeaning, genericRunLens } from '../lenses/parts/generic.ts'
import type { Tape } from '../server.ts'
import { cutsOf, faultStory, violationEvent, type Cuts, type TimedEvent } from './faults.ts'
import type { Message } from './message.ts'
import { marked, phrase } from './phrase.ts'
import { typicalLatencyOf, type Recorded, type StateSample, type Timeout } from './recording.ts'

/** For a run that counts steps. It has no latencies, so this only scales the timeline and the playback. */
const typicalLatencyInSteps = 0.5

type GenericLens = ReturnType<typeof genericRunLens>

/**
 * A run of a user's own protocol. The page does not have that protocol's code, so it cannot simulate the run. It shows
 * the tape instead: the states and messages that the replay file has recorded. The run can be viewed but not changed.
 *
 * A look is a member's visible state, and the story is the list of sentences that describe the run.
 */
export class TapedRecording implements Recorded {
  /** Always undefined, even if the file has a plan, because the page offers to change any run that has one. */
  readonly plan = undefined
  readonly unit: Recorded['unit']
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
  private readonly samplesById: ReadonlyMap<NodeId, StateSample[]>

  /** `text` is the whole replay file. A model checker path has no plan, and counts its time in steps. */
  constructor(text: string, title: string, tape: Tape, plan?: Plan) {
    const { changes, messages, violation, end, steps = [] } = tape
    const lens = genericRunLens(title)
    const members = plan?.nodes ?? [...new Set(changes.map(({ id }) => id))]

    this.unit = plan === undefined ? 'step' : 'ms'
    this.text = text
    this.lens = lens
    this.typicalLatency = plan === undefined ? typicalLatencyInSteps : typicalLatencyOf(plan)
    this.members = members
    this.now = end
    this.trace = tape.trace
    this.violation = violation
    this.cuts = plan === undefined ? [] : cutsOf(plan)

    this.messages = messages.map(({ from, to, sent, arrives, content }) =>
      Object.assign({ from, to, sent, arrives, isMissed: false }, genericMeaning(content)),
    )

    this.samplesById = new Map(members.map((id) => [id, []]))
    const changeEvents = this.storeChanges(changes, lens)

    const faultEvents = plan === undefined ? [] : faultStory(plan, undefined)
    const events = [...faultEvents, ...stepEvents(steps, members), ...requestEvents(plan, lens), ...changeEvents]
    if (violation !== undefined) events.push({ at: end, ...violationEvent(violation, members) })
    this.story = events.filter(({ at }) => at <= end).toSorted((a, b) => a.at - b.at)
  }

  /** Stores each member's states in `samplesById`. Returns the events that describe new leaders and new decisions. */
  private storeChanges(changes: Tape['changes'], lens: GenericLens): TimedEvent[] {
    const events: TimedEvent[] = []
    const decidedCounts = new Map<NodeId, number>()

    for (const { at, id, node } of changes) {
      // `node` is the member's new state, or undefined if it has gone down.
      const look = node && lens.look(node, this.members)
      const becomesLeader = look?.role === 'leads' && this.samples(id).at(-1)?.look?.role !== 'leads'
      if (becomesLeader)
        events.push({
          at,
          phrase: phrase`${[id]} becomes the leader${look.number && ` of ${look.number}`}`,
          tone: 'leads',
          isKeyEvent: true,
        })

      this.samplesById.get(id)?.push({ at, look })
      if (node === undefined) continue

      for (const value of node.decided.slice(decidedCounts.get(id)))
        events.push({ at, phrase: phrase`${[id]} decides ${lens.describe(value)}`, tone: 'leads', isKeyEvent: true })
      decidedCounts.set(id, node.decided.length)
    }
    return events
  }

  /** The whole run is known from the start. */
  advance(): void {}
  async finish(): Promise<void> {}

  samples(id: NodeId): readonly StateSample[] {
    return this.samplesById.get(id) ?? []
  }

  timeouts(): readonly Timeout[] {
    return []
  }

  /** The replay file, unchanged. */
  artefact(): string {
    return this.text
  }
}

/** One event for each step of a model checker path. The first step is at time 1. */
function stepEvents(steps: readonly string[], members: readonly NodeId[]): TimedEvent[] {
  return steps.map((step, i) => ({
    at: i + 1,
    phrase: marked(step, members),
    tone: 'calm',
    isKeyEvent: true,
    // `synod exercise` marks the step at which the student's code broke a rule with this prefix.
    isMistake: step.startsWith('The mistake: '),
  }))
}

/** One event for each client operation in the plan. */
function requestEvents(plan: Plan | undefined, lens: GenericLens): TimedEvent[] {
  return (plan?.operations ?? []).map(({ at, node, operation }) => {
    return { at, phrase: phrase`A client asks ${[node]}: ${lens.describe(operation)}`, tone: 'calm' }
  })
}
