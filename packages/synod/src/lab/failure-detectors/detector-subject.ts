// Describes the failure detectors to the simulator, and checks the properties of each one's class (Chandra and Toueg):
// completeness (crashed processes are suspected) and accuracy (running ones are not). The perfect detector P is never
// wrong. The others need to be right only after the faults end, among the core: the processes that stay up and
// connected.

import type { Milliseconds, NodeId, RandomState } from '../../core/index.ts'
import {
  detectorCodec,
  promises,
  DetectorProcess,
  detectorInvariants,
  type DetectorMessage,
  type DetectorOptions,
  type Life,
  type DetectorProcessEnvironment,
  type DetectorProcessState,
} from '../../protocols/failure-detectors/index.ts'
import {
  describeProtocol,
  pick,
  type Json,
  type Participant,
  type ParticipantNode,
  type Plan,
  type RunContext,
  type Situation,
  type Subject,
  type SubjectRun,
} from '../../simulator/index.ts'
import type { AsJson } from '../simulation/as-json.ts'
import { onChange, whenever } from '../simulation/situations.ts'
import { recentIntervals } from './accrual-window.ts'
import { CrashProbe } from './crash-probe.ts'
import { DetectorQuality } from './detector-quality.ts'
import { noEarlySuspicion } from './early-suspicions.ts'
import { Withdrawals } from './withdrawals.ts'

type Simulated = Participant<DetectorProcess, DetectorMessage, Life>
type Node = ParticipantNode<DetectorProcessState>

/** The detector of a run. */
export interface DetectorSettings {
  /** The name in the measurements. */
  readonly name: string
  readonly options: DetectorOptions
}

/** The time scale of a run's faults and of the detectors' timing. */
const pace: Milliseconds = 1000
const interval = { intervalMin: pace / 20, intervalMax: pace / 10 }
/** The accrual (φ) detector's options. */
const arrivals = { expected: pace / 13, samples: 100, deviationMin: pace / 100, lookEvery: pace / 50 }
const timeouts: readonly Milliseconds[] = [150, 300, 600, 1200]
/** The values of φ at which the accrual detector suspects a process. */
const thresholds: readonly number[] = [1, 3, 8, 12]

/** The detectors that are compared, each with several timeouts. */
export const detectorSettings: readonly AsJson<DetectorSettings>[] = [
  ...timeouts.flatMap((timeout): AsJson<DetectorSettings>[] => {
    const timing = { ...interval, timeout, growth: timeout / 4, grace: pace / 100 }
    const gossip = { gossipMin: interval.intervalMin, gossipMax: interval.intervalMax }
    return [
      { name: `heartbeat ${timeout} ms`, options: { kind: 'heartbeat', ...timing } },
      { name: `ring ${timeout} ms`, options: { kind: 'ring', ...timing } },
      { name: `gossip ${timeout} ms`, options: { kind: 'gossip', ...timing, ...gossip } },
    ]
  }),
  ...thresholds.flatMap((threshold): AsJson<DetectorSettings>[] =>
    (['normal', 'exponential'] as const).map((distribution) => ({
      name: `φ ${distribution} ${threshold}`,
      options: { kind: 'accrual', ...interval, ...arrivals, threshold, distribution },
    })),
  ),
]

/** The coverage goals. "All others are" means that a process suspects all others, and "another life" is a restart. */
const situations: readonly Situation<Node>[] = [
  whenever('somebody is suspected', (node) => suspectedBy(node).length > 0),
  whenever('all others are', (node, nodes) => nodes.length > 2 && suspectedBy(node).length === nodes.length - 1),
  onChange('a suspicion is taken back', suspectedBy, (before, after) => before.some((id) => !after.includes(id))),
  whenever('somebody is heard in another life', ({ state: { detection } }) =>
    Object.values(detection.output.heard).some(({ incarnation }) => incarnation > 1),
  ),
]

function suspectedBy({ state }: Node): readonly NodeId[] {
  return state.detection.output.suspected
}

const described = describeProtocol({
  name: 'failure-detectors',
  make: (env: DetectorProcessEnvironment, nodes: readonly NodeId[], settings: Json) =>
    new DetectorProcess(env, nodes, (settings as AsJson<DetectorSettings>).options),
  codec: detectorCodec,
  sizes: [2, 3, 3, 4, 5],
  pace,
  settings: (stream: RandomState) => pick(stream, detectorSettings),
  invariants: detectorInvariants,
  situations,
})

/**
 * The system under test for a randomly chosen detector. The properties of its class are checked once the faults end.
 */
export const detectorSubject: Subject<Simulated, Node> = withClassChecks(described)

/**
 * The subject for the perfect detector P. Crashes are permanent, and links lose messages but never stay silent for
 * long.
 */
export const perfectDetectorSubject: Subject<Simulated, Node> = withClassChecks(
  describeProtocol({
    name: 'perfect-failure-detector',
    make: (env: DetectorProcessEnvironment, nodes: readonly NodeId[], settings: Json) =>
      new DetectorProcess(env, nodes, (settings as AsJson<DetectorSettings>).options),
    codec: detectorCodec,
    sizes: [2, 3, 4, 5],
    pace,
    settings: (): Json => ({ name: 'P', options: perfectOptions }),
    invariants: detectorInvariants,
    // P never withdraws a suspicion, and nothing restarts, so only the first goal applies.
    situations: situations.slice(0, 1),
    quorum: 'all that work',
    recovers: false,
    faults: ['crash', 'loss', 'duplication'],
  }),
)

/** The delay bound exceeds the longest link outage, which is a tenth of the liveness timeout, or 4 × `pace`. */
const perfectOptions: AsJson<DetectorOptions> = { kind: 'perfect', ...interval, delayMax: 6 * pace }

/**
 * How long a property must hold to count as "eventually always". A φ detector with a low threshold is designed to be
 * wrong at times (once in ten heartbeats at φ = 1), so it only has to be right at one moment.
 */
function stablePeriod(options: DetectorOptions): Milliseconds {
  return options.kind === 'accrual' && options.threshold < 8 ? 0 : 3 * pace
}

/**
 * Adds checks that `describeProtocol` does not offer: the properties of a class depend on which processes really run.
 */
function withClassChecks(subject: Subject<Simulated, Node>): Subject<Simulated, Node> {
  return {
    ...subject,
    play(plan, stage) {
      const checker = new ClassChecker(plan, stage)
      const play = subject.play(plan, stage)
      const accrualInvariants = checker.options.kind === 'perfect' ? [] : [recentIntervals(checker.options)]

      return Object.assign(play, {
        invariants: [
          ...play.invariants,
          noEarlySuspicion(checker.options, (id) => stage.world.node(id).clock.now()),
          ...accrualInvariants,
          { name: 'strong accuracy', watch: () => (node: Node) => checker.observe(node) },
        ],
        settled: (core: readonly NodeId[]) => {
          if (!checker.settled(core, play)) return false
          // The simulator now removes the remaining faults, and continues for `calmTime`.
          Object.assign(play, { calmTime: checker.probe.schedule(core) })
          return true
        },
        waitsFor: (id: NodeId) => {
          if (play.node(id) === undefined) return 'suspects nobody yet'
          return `suspects ${checker.suspectedBy(id).join(', ') || 'nobody'}`
        },
        figures: () => checker.quality.figures(checker.name),
      })
    },
  }
}

/** Follows one run: it checks the detectors' completeness and accuracy, and measures their quality. */
class ClassChecker {
  readonly name: string
  readonly quality: DetectorQuality
  readonly probe: CrashProbe<Simulated>
  readonly options: DetectorOptions
  private readonly plan: Plan
  private readonly stage: RunContext<Simulated>
  /** Each node as of its latest event. */
  private readonly seen = new Map<NodeId, Node>()
  private readonly withdrawals = new Withdrawals()
  /** The time since which the class's properties have held. */
  private holdsSince: Milliseconds | undefined
  private hasCrashedOthers = false

  constructor(plan: Plan, stage: RunContext<Simulated>) {
    const { name, options } = plan.settings as DetectorSettings
    this.name = name
    this.options = options
    this.plan = plan
    this.stage = stage
    this.quality = new DetectorQuality(plan.nodes)
    this.probe = new CrashProbe(stage, {
      options,
      running: () => plan.nodes.filter((id) => this.isUp(id)),
      suspects: (by, of) => this.suspectedBy(by).includes(of),
      mistakesAbout: (id) => this.withdrawals.mostAbout(id),
    })
  }

  suspectedBy(id: NodeId): readonly NodeId[] {
    const node = this.seen.get(id)
    return node === undefined ? [] : suspectedBy(node)
  }

  /**
   * Called after every event. Describes a false suspicion by P, which must never be wrong, and otherwise returns
   * undefined. The other detectors may be wrong, and are only measured.
   */
  observe(node: Node): string | undefined {
    this.seen.set(node.id, node)
    this.withdrawals.observe(node)

    // After `duration`, the liveness check cuts links, so suspicions are no longer mistakes.
    if (this.stage.now() <= this.plan.duration)
      this.quality.observe(
        node.id,
        this.stage.now(),
        (id) => this.isUp(id),
        (id) => suspectedBy(node).includes(id),
      )

    if (promises[this.options.kind].accuracy !== 'strong') return undefined
    const wrongly = suspectedBy(node).find((id) => this.isUp(id))
    return wrongly === undefined ? undefined : `${node.id} suspects ${wrongly}, which runs`
  }

  /** Whether the detectors of the core have had the properties of their class for long enough. */
  settled(core: readonly NodeId[], play: SubjectRun<Simulated, Node>): boolean {
    if (!this.hasCrashedOthers) this.crashOthers(core)
    this.hasCrashedOthers = true

    const holds = core.every((id) => play.node(id) !== undefined) && this.isComplete(core) && this.isAccurate(core)
    const now = this.stage.now()
    this.holdsSince = holds ? (this.holdsSince ?? now) : undefined
    return this.holdsSince !== undefined && now - this.holdsSince >= stablePeriod(this.options)
  }

  /**
   * For the gossip detector, crashes the processes outside the core. Gossip is always believed, so a running process
   * that receives nothing would accuse all others forever. The inner detector would then not be eventually weak (◊W).
   */
  private crashOthers(core: readonly NodeId[]): void {
    if (this.options.kind !== 'gossip') return

    const { world } = this.stage
    const others = this.plan.nodes.filter((id) => !core.includes(id) && this.isUp(id))
    for (const id of others) world.schedule.after(0, () => world.kill(id))
  }

  /** Whether each crashed process is suspected: by the whole core (strong completeness), or by any process (weak). */
  private isComplete(core: readonly NodeId[]): boolean {
    const watching = this.plan.nodes.filter((id) => this.isUp(id))
    return this.plan.nodes.every((crashed) => {
      if (this.isUp(crashed)) return true
      const suspect = (id: NodeId): boolean => this.suspectedBy(id).includes(crashed)
      return promises[this.options.kind].completeness === 'strong' ? core.every(suspect) : watching.some(suspect)
    })
  }

  /** Whether no core process suspects another. All detectors here have at least eventual strong accuracy. */
  private isAccurate(core: readonly NodeId[]): boolean {
    return core.every((id) => !this.suspectedBy(id).some((other) => core.includes(other)))
  }

  private isUp(id: NodeId): boolean {
    return this.stage.world.node(id).member?.phase === 'running'
  }
}
