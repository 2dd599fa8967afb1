import type { NodeId } from 'synod/internal/core'
import type { Plan, Violation } from 'synod/internal/simulator'
import { genericMeaning } from '../lenses/parts/generic-text.ts'
import { genericRunLens } from '../lenses/parts/generic.ts'
import type { Tape } from '../server.ts'
import { cutsOf, type Cuts } from './faults.ts'
import { faultStory, violationEvent, type TimedEvent } from './story.ts'
import type { Message } from './message.ts'
import { marked, phrase } from './phrase.ts'
import { typicalLatencyOf, type Recorded, type StateSample, type Timeout } from './recording.ts'

/** A run that counts steps has no latencies. The page needs one anyway, to scale the timeline and the playback. */
const typicalLatencyInSteps = 0.5

/** A lens translates a protocol's states for the page. The generic one shows any state field by field. */
type GenericLens = ReturnType<typeof genericRunLens>

/**
 * A run of a user's own protocol. The page does not have that protocol's code, so it cannot simulate the run. It shows
 * the tape instead: the states and messages that the replay file has recorded. The run can be viewed but not changed.
 *
 * The constructor converts the whole tape into `Recorded`, the form in which the page shows any run: each member's
 * visible states (looks) over time, the messages, and the sentences that describe the run (the story).
 */
export class TapedRecording implements Recorded {
  /** Always undefined, even if the file has a plan, because the page offers to change any run that has one. */
  readonly plan = undefined
  readonly unit: Recorded['unit']
  readonly isOver = true
  /** A tape does not say which members are Byzantine. */
  readonly liars = []
  /** A tape has no responses to clients. The requests appear only in the story. */
  readonly calls = []
  readonly typicalLatency: number
  readonly lens: Recorded['lens']
  readonly members: readonly NodeId[]
  /** The time up to which the run is known, which is its end. */
  readonly now: number
  /** The hash of the run's events. */
  readonly trace: string
  readonly violation: Violation | undefined
  readonly messages: readonly Message[]
  readonly story: readonly TimedEvent[]
  /** The network links that are cut, over time. */
  readonly cuts: readonly Cuts[]
  private readonly replayFile: string
  private readonly samplesById: ReadonlyMap<NodeId, StateSample[]>

  /**
   * `replayFile` is the text of the file that contains `tape`. A run from the simulator also has a `plan`: its script
   * of faults and requests. A run from the model checker has none, and counts its time in steps.
   */
  constructor(replayFile: string, title: string, tape: Tape, plan?: Plan) {
    const { changes, messages, violation, end, steps = [] } = tape
    const lens = genericRunLens(title)
    const members = plan?.nodes ?? [...new Set(changes.map(({ id }) => id))]

    this.unit = plan === undefined ? 'step' : 'ms'
    this.replayFile = replayFile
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
    const changeEvents = this.recordChanges(changes, lens)

    const faultEvents = plan === undefined ? [] : faultStory(plan, /* quorumSize */ undefined)
    const events = [...faultEvents, ...stepEvents(steps, members), ...requestEvents(plan, lens), ...changeEvents]
    if (violation !== undefined) events.push({ at: end, ...violationEvent(violation, members) })

    // A violation ends the run early, so the plan may have faults and requests that never happened.
    this.story = events.filter(({ at }) => at <= end).toSorted((a, b) => a.at - b.at)
  }

  /** Stores each member's states in `samplesById`. Returns the events that describe new leaders and new decisions. */
  private recordChanges(changes: Tape['changes'], lens: GenericLens): TimedEvent[] {
    const events: TimedEvent[] = []
    const reportedDecisionCounts = new Map<NodeId, number>()

    // `state` is undefined if the member has gone down.
    for (const { at, id, node: state } of changes) {
      const look = state && lens.look(state, this.members)
      const previousLook = this.samples(id).at(-1)?.look
      this.samplesById.get(id)?.push({ at, look })

      if (look?.role === 'leads' && previousLook?.role !== 'leads') {
        // `look.number` is text such as `term 2`, or empty if the protocol has no terms.
        const ofTerm = look.number === '' ? '' : ` of ${look.number}`
        events.push({ at, phrase: phrase`${[id]} becomes the leader${ofTerm}`, tone: 'leads', isKeyEvent: true })
      }

      if (state === undefined) continue

      const newDecisions = state.decided.slice(reportedDecisionCounts.get(id) ?? 0)
      for (const value of newDecisions)
        events.push({ at, phrase: phrase`${[id]} decides ${lens.describe(value)}`, tone: 'leads', isKeyEvent: true })
      reportedDecisionCounts.set(id, state.decided.length)
    }

    return events
  }

  // The whole run is known from the start, so there is nothing to simulate.
  advance(): void {}
  async finish(): Promise<void> {}

  samples(id: NodeId): readonly StateSample[] {
    return this.samplesById.get(id) ?? []
  }

  /** A tape does not record the members' timers. */
  timeouts(): readonly Timeout[] {
    return []
  }

  /** The replay file, unchanged. */
  artefact(): string {
    return this.replayFile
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
