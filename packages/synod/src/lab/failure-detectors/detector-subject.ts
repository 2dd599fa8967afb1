// Describes the failure detectors to the simulator, and checks that each has the properties of its class, as defined by
// Chandra and Toueg:
//
// - _Completeness_: a crashed process is suspected, either by every running process (strong) or by at least one (weak).
// - _Accuracy_: a running process is not suspected.
//
// The perfect detector P must be accurate at all times. The others need to be right only once the faults have ended,
// and only within the _core_, which is the set of processes that the simulator then keeps up and connected.

import type { Milliseconds, NodeId, RandomState } from '../../core/index.ts'
import {
  detectorCodec,
  promises as classProperties,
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
/** The time between two heartbeats. */
const heartbeatInterval = { intervalMin: pace / 20, intervalMax: pace / 10 }
/**
 * The accrual detector turns a silence into a level of suspicion, φ, based on the last `samples` intervals between
 * heartbeats. Until it has any, it assumes the `expected` interval. It computes φ every `lookEvery` milliseconds.
 */
const accrualOptions = { expected: pace / 13, samples: 100, deviationMin: pace / 100, lookEvery: pace / 50 }
const timeouts: readonly Milliseconds[] = [150, 300, 600, 1200]
/** The values of φ at which the accrual detector suspects a process. */
const thresholds: readonly number[] = [1, 3, 8, 12]

/** The detectors that are compared, each with several timeouts. */
export const detectorSettings: readonly AsJson<DetectorSettings>[] = [
  ...timeouts.flatMap((timeout): AsJson<DetectorSettings>[] => {
    // The timeout rises by `growth` after each false suspicion. `grace` is a short last wait before a suspicion.
    const timing = { ...heartbeatInterval, timeout, growth: timeout / 4, grace: pace / 100 }
    const gossip = { gossipMin: heartbeatInterval.intervalMin, gossipMax: heartbeatInterval.intervalMax }
    return [
      { name: `heartbeat ${timeout} ms`, options: { kind: 'heartbeat', ...timing } },
      { name: `ring ${timeout} ms`, options: { kind: 'ring', ...timing } },
      { name: `gossip ${timeout} ms`, options: { kind: 'gossip', ...timing, ...gossip } },
    ]
  }),
  ...thresholds.flatMap((threshold): AsJson<DetectorSettings>[] =>
    (['normal', 'exponential'] as const).map((distribution) => ({
      name: `φ ${distribution} ${threshold}`,
      options: { kind: 'accrual', ...heartbeatInterval, ...accrualOptions, threshold, distribution },
    })),
  ),
]

/**
 * P suspects a process whose heartbeat is more than `delayMax` late, and must never be wrong. Before its liveness
 * check, the simulator cuts all links for 4 × `pace`, so `delayMax` must be longer than that.
 */
const perfectOptions: AsJson<DetectorOptions> = { kind: 'perfect', ...heartbeatInterval, delayMax: 6 * pace }

// Situations are coverage goals: things that should happen in at least some runs.
const somebodyIsSuspected: Situation<Node> = whenever('somebody is suspected', (node) => suspicionsOf(node).length > 0)
const situations: readonly Situation<Node>[] = [
  somebodyIsSuspected,
  // One process suspects all others.
  whenever('all others are', (node, nodes) => nodes.length > 2 && suspicionsOf(node).length === nodes.length - 1),
  onChange('a suspicion is taken back', suspicionsOf, (before, after) => before.some((id) => !after.includes(id))),
  // A message arrives from a process that has restarted.
  whenever('somebody is heard in another life', ({ state: { detection } }) =>
    Object.values(detection.output.heard).some(({ incarnation }) => incarnation > 1),
  ),
]

/** Returns the processes that this node's detector suspects. */
function suspicionsOf({ state }: Node): readonly NodeId[] {
  return state.detection.output.suspected
}

function makeNode(env: DetectorProcessEnvironment, nodes: readonly NodeId[], settings: Json): DetectorProcess {
  return new DetectorProcess(env, nodes, (settings as AsJson<DetectorSettings>).options)
}

/** The system under test for all detectors but P. Each run draws one of `detectorSettings`. */
export const detectorSubject: Subject<Simulated, Node> = withClassChecks(
  describeProtocol({
    name: 'failure-detectors',
    make: makeNode,
    codec: detectorCodec,
    sizes: [2, 3, 3, 4, 5],
    pace,
    settings: (stream: RandomState) => pick(stream, detectorSettings),
    invariants: detectorInvariants,
    situations,
  }),
)

/**
 * The subject for the perfect detector P. Crashes are permanent, and links lose messages but never stay silent for
 * long.
 */
export const perfectDetectorSubject: Subject<Simulated, Node> = withClassChecks(
  describeProtocol({
    name: 'perfect-failure-detector',
    make: makeNode,
    codec: detectorCodec,
    sizes: [2, 3, 4, 5],
    pace,
    settings: (): Json => ({ name: 'P', options: perfectOptions }),
    invariants: detectorInvariants,
    // P never withdraws a suspicion, and no process restarts, so only this goal is required.
    situations: [somebodyIsSuspected],
    // The core consists of all processes that have not crashed.
    quorum: 'all that work',
    recovers: false,
    faults: ['crash', 'loss', 'duplication'],
  }),
)

/**
 * Returns how long completeness and accuracy must hold in a run, before they are taken to hold forever. An accrual
 * detector with a low threshold is designed to be wrong at times (once in ten heartbeats at φ = 1), so it only has to
 * be right at one moment.
 */
function stablePeriod(options: DetectorOptions): Milliseconds {
  return options.kind === 'accrual' && options.threshold < 8 ? 0 : 3 * pace
}

/**
 * Adds the checks of completeness and accuracy to a subject. They need to know which processes really run, which only
 * `stage`, the simulator's view of a run, can tell. So they are added in `play`, which sets up one run.
 */
function withClassChecks(subject: Subject<Simulated, Node>): Subject<Simulated, Node> {
  return {
    ...subject,
    play(plan, stage) {
      const checker = new ClassChecker(plan, stage)
      const run = subject.play(plan, stage)
      // Only the accrual detector has intervals to check. `detectorSubject` includes that detector in some of its runs,
      // and the invariant does nothing in the others. The subject for P never includes it.
      const accrualInvariants = checker.options.kind === 'perfect' ? [] : [recentIntervals(checker.options)]

      return Object.assign(run, {
        invariants: [
          ...run.invariants,
          noEarlySuspicion(checker.options, (id) => stage.world.node(id).clock.now()),
          ...accrualInvariants,
          // This invariant also keeps the checker informed of every event.
          { name: 'strong accuracy', watch: () => (node: Node) => checker.observe(node) },
        ],
        // Once the faults have ended, the simulator calls this until it returns true.
        settled: (core: readonly NodeId[]) => {
          if (!checker.settled(core, run)) return false

          // Next, the simulator heals everything, and continues the run for `calmTime`. The probe uses that time to
          // check how fast a crash is detected.
          const calmTime = checker.probe.schedule(core)
          Object.assign(run, { calmTime })
          return true
        },
        // If the run never settles, its report says this about each node.
        waitsFor: (id: NodeId) => {
          if (run.node(id) === undefined) return 'suspects nobody yet'
          return `suspects ${checker.currentSuspicions(id).join(', ') || 'nobody'}`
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
  private readonly latestNodes = new Map<NodeId, Node>()
  /** Counts the suspicions that were taken back. */
  private readonly withdrawals = new Withdrawals()
  /** The time since which the class's properties have held, or undefined if they do not hold now. */
  private holdsSince: Milliseconds | undefined
  /** Whether `settled` has been called before. */
  private hasBegunSettling = false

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
      suspects: (observer, target) => this.currentSuspicions(observer).includes(target),
      mistakesAbout: (id) => this.withdrawals.mostAbout(id),
    })
  }

  currentSuspicions(id: NodeId): readonly NodeId[] {
    const node = this.latestNodes.get(id)
    return node === undefined ? [] : suspicionsOf(node)
  }

  /**
   * Called after every event. Describes a false suspicion by P, which must never be wrong, and otherwise returns
   * undefined. The other detectors may be wrong, and are only measured.
   */
  observe(node: Node): string | undefined {
    this.latestNodes.set(node.id, node)
    this.withdrawals.observe(node)

    // After the plan's `duration`, the simulator cuts the core off from the other processes. The suspicions that this
    // causes are not mistakes, so the measuring stops there.
    if (this.stage.now() <= this.plan.duration)
      this.quality.observe(
        node.id,
        this.stage.now(),
        (id) => this.isUp(id),
        (id) => suspicionsOf(node).includes(id),
      )

    if (classProperties[this.options.kind].accuracy !== 'strong') return undefined
    const wrongly = suspicionsOf(node).find((id) => this.isUp(id))
    return wrongly === undefined ? undefined : `${node.id} suspects ${wrongly}, which runs`
  }

  /**
   * Called repeatedly once the faults have ended. Returns whether the detectors of the core have had the properties of
   * their class for long enough.
   */
  settled(core: readonly NodeId[], run: SubjectRun<Simulated, Node>): boolean {
    if (!this.hasBegunSettling) this.crashNodesOutside(core)
    this.hasBegunSettling = true

    const haveAllStarted = core.every((id) => run.node(id) !== undefined)
    const holds = haveAllStarted && this.isComplete(core) && this.isAccurate(core)
    const now = this.stage.now()
    this.holdsSince = holds ? (this.holdsSince ?? now) : undefined
    return this.holdsSince !== undefined && now - this.holdsSince >= stablePeriod(this.options)
  }

  /**
   * For the gossip detector, crashes the processes outside the core. Such a process may be able to send but not
   * receive. It would then suspect all others forever, and because gossip is always believed, so would the core. The
   * gossip detector assumes that its underlying detector makes no such lasting mistakes (that it is of class ◊W).
   */
  private crashNodesOutside(core: readonly NodeId[]): void {
    if (this.options.kind !== 'gossip') return

    const { world } = this.stage
    const others = this.plan.nodes.filter((id) => !core.includes(id) && this.isUp(id))
    for (const id of others) world.schedule.after(0, () => world.kill(id))
  }

  /** Whether each crashed process is suspected: by the whole core (strong completeness), or by any process (weak). */
  private isComplete(core: readonly NodeId[]): boolean {
    const running = this.plan.nodes.filter((id) => this.isUp(id))
    const crashed = this.plan.nodes.filter((id) => !this.isUp(id))
    const isStrong = classProperties[this.options.kind].completeness === 'strong'

    return crashed.every((victim) => {
      const suspectsVictim = (id: NodeId): boolean => this.currentSuspicions(id).includes(victim)
      return isStrong ? core.every(suspectsVictim) : running.some(suspectsVictim)
    })
  }

  /**
   * Whether no process of the core suspects another. Every detector here promises that this becomes true eventually.
   */
  private isAccurate(core: readonly NodeId[]): boolean {
    return core.every((id) => !this.currentSuspicions(id).some((other) => core.includes(other)))
  }

  private isUp(id: NodeId): boolean {
    return this.stage.world.node(id).member?.phase === 'running'
  }
}
