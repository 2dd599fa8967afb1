import type { NodeId } from 'synod/internal/core'
import {
  replay,
  writeExploration,
  type Exploration,
  type Happening,
  type Scene,
  type SceneNode,
  type Shows,
  type Space,
} from 'synod/internal/explorer'
import type { Violation } from 'synod/internal/simulator'
import { violationEvent, type TimedEvent } from './story.ts'
import type { ExploredLens } from './explored-lens.ts'
import type { Event, Lens, Past } from './lens.ts'
import type { Message } from './message.ts'
import { PathMessages } from './path-messages.ts'
import { actorOf, marked, phrase, type Phrase } from './phrase.ts'
import { isSame, type Recorded, type StateSample, type Timeout } from './recording.ts'
import type { Scheduler } from './scheduler.ts'

/**
 * Shows a path that the model checker has found, in the form in which the page shows any run (`Recorded`). The
 * constructor replays the whole path, and collects each member's visible states (its looks), the messages, and a
 * sentence for each step (the story). Time is counted in steps, so every `at` is a step number.
 *
 * The model checker's terms:
 * - A `Space` is the model, and `Shows` adds the methods that make its compact states and events readable.
 * - A `Scene` is a state in readable form: the members, and the messages in the network, each in an `Envelope`.
 * - A `Happening` is an event in readable form: the delivery of a message, or a member's own action.
 * - An `Exploration` is the path: an initial state, the steps from there, and the property that they violate.
 *
 * The protocol's lens turns the members of a scene into looks, and writes sentences about them. For that it may ask
 * about the run so far, which is why this class also implements `Past`.
 */
export class ExploredRecording implements Recorded, Past {
  // `Recorded` also describes simulated runs. A path has no simulator plan, trace hash, client calls or cut links.
  readonly plan = undefined
  readonly trace = ''
  readonly calls = []
  readonly cuts = []

  readonly unit = 'step'
  /** In steps. A model has no latencies, so this only scales the timeline and the playback. */
  readonly typicalLatency = 0.5
  readonly isOver = true
  readonly members: readonly NodeId[]
  /** The messages as the page draws them: arrows from the step that sends each one to the step that delivers it. */
  readonly messages: Message[]
  readonly story: TimedEvent[] = []
  /** The Byzantine members. */
  readonly liars: readonly NodeId[]
  readonly lens: Lens<SceneNode>
  readonly violation: Violation | undefined
  /** Set if an adversary chose the steps. It explains those choices. */
  readonly scheduler: Scheduler | undefined
  /** The number of steps that have been replayed. */
  now = 0
  /** For the lens: whether the member that it is describing was down until now. */
  wasDown = false

  private readonly exploration: Exploration
  /** Gives a message of the model its label and style. */
  private readonly say: ExploredLens['say']
  /** True if the lens writes no sentences of its own. Each step's plain description then gets a headline instead. */
  private readonly isPlain: boolean
  /** For each member, its looks over time: one sample for each step at which its look has changed. */
  private readonly samplesById: ReadonlyMap<NodeId, StateSample[]>
  /** Builds `messages` from the model's network. */
  private readonly pathMessages: PathMessages
  /** The names that `isNew` has been called with. */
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
    this.pathMessages = new PathMessages(say)
    this.messages = this.pathMessages.all
    this.isPlain = isPlain
    this.scheduler = scheduler?.(space, exploration)

    const first = firstScene(space, start)
    this.members = first.nodes.map(({ id }) => id)
    this.liars = first.nodes.filter(isByzantine).map(({ id }) => id)
    this.samplesById = new Map(this.members.map((id) => [id, []]))
    this.recordScene(first)

    // Some models keep no messages in their state. An interpreter derives them from the text of each step.
    const interpret = interpreter?.(exploration)

    // `replay` calls the function after each step. It returns the last state that it has reached, and the index of the
    // step that it could not take, if there is one.
    const { state, at: impossibleStep } = replay(space, start, path, (stateAfterStep, event) => {
      const happening = space.happening(event)
      const scene = space.scene(stateAfterStep)
      const interpreted = interpret?.(happening.text, scene.nodes)

      // Move on to this step. A message that the interpreter has derived is drawn from the previous step to this one.
      const sent = this.now
      this.now++
      for (const message of interpreted?.arrived ?? [])
        this.messages.push({ ...message, sent, arrives: this.now, isMissed: false })

      this.recordStep(happening, { ...scene, nodes: interpreted?.nodes ?? scene.nodes })
    })

    if (impossibleStep === undefined) {
      this.violation = this.recordViolation(space, state, property)
    } else {
      this.recordImpossibleStep(path[Number(impossibleStep)]?.event ?? '')
    }
  }

  /** Explains why the replay has stopped. The file comes from another version, or from source that was not built. */
  private recordImpossibleStep(step: string): void {
    const advice = 'If you have changed the protocol’s source, run “npm run build:pages” and open the file again.'

    this.story.push({
      at: this.now,
      phrase: phrase`The next step is not possible with the playground’s code`,
      why: phrase`The file was written by different code. ${advice} The step is: ${step}`,
      tone: 'broken',
      isKeyEvent: this.isPlain,
    })
  }

  /** If the path's last state violates the property, adds the violation to the story and returns it. */
  private recordViolation(space: Space, state: Int32Array, property: string): Violation | undefined {
    const index = space.properties.findIndex(({ name }) => name === property)
    if (index < 0) return undefined

    // `judge` takes a bit mask of the properties to check, and returns the mask of those that are violated.
    const isViolated = space.judge(state, 1 << index) !== 0
    if (!isViolated) return undefined

    const message = space.finding(state, index)
    const violation = { at: this.now, event: this.now, invariant: property, message }
    this.story.push({ at: this.now, ...violationEvent(violation, this.members) })
    return violation
  }

  /** The model's parameters, such as the number of faults. */
  get bounds(): Exploration['bounds'] {
    return this.exploration.bounds
  }

  /** The members, under the name by which `Past` offers them to the lens. */
  get nodes(): readonly NodeId[] {
    return this.members
  }

  // The whole path is known from the start, so there is nothing to simulate.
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
    if (delivery === undefined) this.recordAction(text)
    else this.recordDelivery(delivery)

    this.recordScene(scene)
  }

  /** Records a step that delivers no message, given its description, such as `a times out`. */
  private recordAction(description: string): void {
    this.narrate(marked(description, this.members))

    const { member, rest } = actorOf(description, this.members)
    if (member === undefined) return

    // The action also gets a label in the timeline, which is its description without the leading name.
    this.pathMessages.addLabel(member, rest.replace(/^:? /, ''), this.now)
  }

  /** Describes the delivery or loss of a message, and completes the line that was drawn when it was sent. */
  private recordDelivery(delivery: NonNullable<Happening['delivery']>): void {
    const { from, to, message: content } = delivery.envelope
    const meaning = this.say(content)
    if (delivery.fate === 'lost') this.narrate(phrase`“${meaning.text}” from ${[from]} to ${[to]} is lost`, 'broken')
    else this.narrate(phrase`${[to]} receives “${meaning.text}” from ${[from]}`, 'calm')

    this.pathMessages.complete(delivery, meaning, this.now)
  }

  /** Records the messages that have entered the network, and each member's state. */
  private recordScene({ nodes, messages }: Scene): void {
    this.pathMessages.observeNetwork(messages, this.now)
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
  // `starts` calls the function once for each of the model's initial states.
  space.starts((state) => void scenes.push(space.scene(state)))

  const first = scenes[start]
  if (first === undefined) throw new Error(`This model no longer has initial state ${start}`)
  return first
}
