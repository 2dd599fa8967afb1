import type { NodeId } from 'synod/internal/core'
import {
  replay,
  writeExploration,
  type Envelope,
  type Exploration,
  type Happening,
  type Scene,
  type SceneNode,
  type Shows,
  type Space,
} from 'synod/internal/explorer'
import type { Violation } from 'synod/internal/simulator'
import { violationEvent, type TimedEvent } from './faults.ts'
import type { ExploredLens } from './explored-lens.ts'
import type { Event, Lens, Past } from './lens.ts'
import type { Message } from './message.ts'
import { actorOf, marked, phrase, type Phrase } from './phrase.ts'
import { isSame, type Recorded, type StateSample, type Timeout } from './recording.ts'
import type { Scheduler } from './scheduler.ts'

/**
 * A model checker path, in the form in which the page shows any run. The constructor replays the whole path, and
 * collects the members' visible states (looks), the messages, and a sentence for each step (the story). Time is counted
 * in steps.
 *
 * A `Space` is the model. A scene is one of its states in readable form, and a happening is one of its events. A lens
 * translates a scene's members into looks. An `at` is a step number.
 */
export class ExploredRecording implements Recorded, Past {
  // A path has no plan, trace hash, client calls or partitions. The empty fields below only complete `Recorded`.
  readonly plan = undefined
  readonly unit = 'step'
  /** In steps. A model has no latencies, so this only scales the timeline and the playback. */
  readonly typicalLatency = 0.5
  readonly trace = ''
  readonly isOver = true
  readonly calls = []
  readonly cuts = []
  readonly members: readonly NodeId[]
  readonly messages: Message[] = []
  readonly story: TimedEvent[] = []
  /** The Byzantine members. */
  readonly liars: readonly NodeId[]
  readonly lens: Lens<SceneNode>
  readonly violation: Violation | undefined
  readonly scheduler: Scheduler | undefined
  now = 0
  /** For the lens: whether the member that it is describing was down until now. */
  wasDown = false

  private readonly exploration: Exploration
  /** Gives a message of the model its label and style. */
  private readonly say: ExploredLens['say']
  /** True if the lens describes nothing itself. Every step is then a key event, which gets a headline. */
  private readonly isPlain: boolean
  private readonly samplesById: ReadonlyMap<NodeId, StateSample[]>
  /** The drawn message for each envelope that is still in the model's network. */
  private readonly inFlight = new Map<Envelope<unknown>, Message>()
  private readonly usedNames = new Set<string>()

  constructor(
    space: Space & Shows,
    { lens, say, isPlain = false, interpreter, scheduler }: ExploredLens,
    exploration: Exploration,
  ) {
    const { start, path, property } = exploration
    this.exploration = exploration
    this.lens = lens
    this.say = say
    this.isPlain = isPlain
    this.scheduler = scheduler?.(space, exploration)

    const first = firstScene(space, start)
    this.members = first.nodes.map(({ id }) => id)
    this.liars = first.nodes.filter(isByzantine).map(({ id }) => id)
    this.samplesById = new Map(this.members.map((id) => [id, []]))
    this.recordScene(first)

    // Some models keep no messages in their state. An interpreter derives them from the text of each step.
    const interpret = interpreter?.(exploration)
    const { state, at: impossibleStep } = replay(space, start, path, (next, event) => {
      const happening = space.happening(event)
      const scene = space.scene(next)
      const { nodes = scene.nodes, arrived = [] } = interpret?.(happening.text, scene.nodes) ?? {}

      const sent = this.now
      this.now++
      for (const message of arrived) this.messages.push({ ...message, sent, arrives: this.now, isMissed: false })
      this.recordStep(happening, { ...scene, nodes })
    })

    // A file from another version may contain a step that the model no longer has. The replay stops there.
    if (impossibleStep === undefined) {
      this.violation = this.violationIn(space, state, property)
    } else {
      const step = path[Number(impossibleStep)]?.event ?? ''
      this.narrate(phrase`This step is no longer possible with the current code: ${step}`, 'broken')
    }
  }

  /** Checks whether the path's last state still violates the property. If so, adds that to the story. */
  private violationIn(space: Space, state: Int32Array, property: string): Violation | undefined {
    const index = space.properties.findIndex(({ name }) => name === property)
    // `judge` takes a bit mask of the properties to check, and returns the mask of those that are violated.
    if (index < 0 || space.judge(state, 1 << index) === 0) return undefined

    const message = space.finding(state, index)
    const violation = { at: this.now, event: this.now, invariant: property, message }
    this.story.push({ at: this.now, ...violationEvent(violation, this.members) })
    return violation
  }

  get bounds(): Exploration['bounds'] {
    return this.exploration.bounds
  }

  get nodes(): readonly NodeId[] {
    return this.members
  }

  /** The whole path is known from the start. */
  advance(): void {}
  async finish(): Promise<void> {}

  /** The path as a replay file. */
  artefact(): string {
    return writeExploration(this.exploration)
  }

  samples(id: NodeId): readonly StateSample[] {
    return this.samplesById.get(id) ?? []
  }

  timeouts(): readonly Timeout[] {
    return []
  }

  /** Returns true only for the first call with this name. The lens uses it to report an event once. */
  isNew(name: string): boolean {
    if (this.usedNames.has(name)) return false

    this.usedNames.add(name)
    return true
  }

  private narrate(words: Phrase, tone: Event['tone'] = 'calm'): void {
    this.story.push({ at: this.now, phrase: words, tone, isKeyEvent: this.isPlain })
  }

  private recordStep({ text, delivery }: Happening, scene: Scene): void {
    if (delivery === undefined) {
      const { member, rest } = actorOf(text, this.members)
      this.narrate(marked(text, this.members))
      if (member !== undefined) this.messages.push(this.actionMark(member, rest.replace(/^:? /, '')))
    } else {
      this.deliver(delivery)
    }

    this.recordScene(scene)
  }

  /** A member's own action is shown above its lane, as a message to itself that takes no time. */
  private actionMark(id: NodeId, text: string): Message {
    const { now } = this
    return { from: id, to: id, sent: now, arrives: now, isMissed: false, kind: 'client', text }
  }

  /** Describes the delivery or loss of a message, and completes the message that was drawn when it was sent. */
  private deliver({ envelope, fate }: NonNullable<Happening['delivery']>): void {
    const { from, to, message } = envelope
    const { text } = this.say(message)
    if (fate === 'lost') this.narrate(phrase`“${text}” from ${[from]} to ${[to]} is lost`, 'broken')
    else this.narrate(phrase`${[to]} receives “${text}” from ${[from]}`, 'calm')

    const drawn = this.inFlight.get(envelope)
    // A message from a member to itself is not drawn.
    if (drawn === undefined) return

    const meaning = this.say(message)
    const place = this.messages.indexOf(drawn)
    this.messages[place] = { ...drawn, ...meaning, arrives: fate === 'lost' ? undefined : this.now }

    // A duplicated message is drawn twice: one copy has arrived, and the other is still in flight.
    if (fate === 'doubled') this.messages.splice(place, 0, drawn)
    else this.inFlight.delete(envelope)
  }

  /** Records the messages that have entered the network, and each member's state. */
  private recordScene({ nodes, messages }: Scene): void {
    for (const envelope of this.inFlight.keys()) if (!messages.includes(envelope)) this.inFlight.delete(envelope)

    for (const envelope of messages) {
      const { from, to, message } = envelope
      if (from === to || this.inFlight.has(envelope)) continue

      // The kind `other` is drawn as a thin line. `deliver` gives the message its real kind.
      const { text, isResponse = false } = this.say(message)
      const sent: Message = {
        from,
        to,
        sent: this.now,
        arrives: undefined,
        isMissed: false,
        kind: 'other',
        text,
        isResponse,
      }
      this.inFlight.set(envelope, sent)
      this.messages.push(sent)
    }

    for (const node of nodes) this.recordLook(node)
  }

  /** If a member's visible state has changed, stores it and lets the lens describe the change. */
  private recordLook(node: SceneNode): void {
    const samples = this.samplesById.get(node.id) ?? []
    const before = samples.at(-1)

    const look = node.up ? this.lens.look(node, this.members) : undefined
    if (before !== undefined && isSame(before.look, look)) return

    samples.push({ at: this.now, look })
    if (look === undefined) return

    this.wasDown = before !== undefined && before.look === undefined
    const previousLook = samples.slice(0, -1).findLast((sample) => sample.look !== undefined)?.look
    for (const event of this.lens.narrate(node.id, look, previousLook, this))
      this.story.push({ at: this.now, ...event })
  }
}

/** A model keeps no state for a Byzantine member, or marks it with `lies`. */
function isByzantine({ state }: SceneNode): boolean {
  return state === null || (typeof state === 'object' && 'lies' in state && state.lies === true)
}

function firstScene(space: Space & Shows, start: number): Scene {
  const scenes: Scene[] = []
  space.starts((state) => void scenes.push(space.scene(state)))

  const first = scenes[start]
  if (first === undefined) throw new Error(`This model no longer has initial state ${start}`)
  return first
}
