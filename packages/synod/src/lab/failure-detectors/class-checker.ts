import type { Milliseconds, NodeId } from '../../core/index.ts'
import {
  promises as classProperties,
  type DetectorMessage,
  type DetectorOptions,
  type DetectorProcess,
  type DetectorProcessState,
  type Life,
} from '../../protocols/failure-detectors/index.ts'
import type { Participant, ParticipantNode, Plan, RunContext, SubjectRun } from '../../simulator/index.ts'
import { CrashProbe } from './crash-probe.ts'
import { DetectorQuality } from './detector-quality.ts'
import { pace, type DetectorSettings } from './detector-settings.ts'
import { Withdrawals } from './withdrawals.ts'

// Checks that a simulated failure detector has the properties of its class, as defined by Chandra and Toueg:
//
// - _Completeness_: a crashed process is suspected, either by every running process (strong) or by at least one (weak).
// - _Accuracy_: a running process is not suspected.
//
// The perfect detector P must be accurate at all times. The others need to be right only once the faults have ended,
// and only within the _core_, which is the set of processes that the simulator then keeps up and connected.

export type Simulated = Participant<DetectorProcess, DetectorMessage, Life>
export type Node = ParticipantNode<DetectorProcessState>

/** Returns the processes that this node's detector suspects. */
export function suspicionsOf({ state }: Node): readonly NodeId[] {
  return state.detection.output.suspected
}

/**
 * Returns how long completeness and accuracy must hold in a run, before they are taken to hold forever. `pace` is the
 * run's time scale, one second.
 *
 * An accrual detector is designed to be wrong at times: once in 10^threshold heartbeats. From a threshold of 8 on,
 * that is too rare to matter. With a lower one, such as 1, the detector only has to be right at one moment.
 */
function stablePeriod(options: DetectorOptions): Milliseconds {
  const hasLowThreshold = options.kind === 'accrual' && options.threshold < 8
  return hasLowThreshold ? 0 : 3 * pace
}

/** Follows one run: it checks the detectors' completeness and accuracy, and measures their quality. */
export class ClassChecker {
  /** The detector's name in reports, such as `gossip 300 ms`. */
  readonly name: string
  /** Measures how fast crashes are detected, and how often and for how long the detectors are wrong. */
  readonly quality: DetectorQuality
  /** Crashes one more process at the end of the run, to check that earlier faults have not made the detectors slow. */
  readonly probe: CrashProbe<Simulated>
  readonly options: DetectorOptions
  /** The run's script: its nodes, its faults, and the `duration` after which the faults end. */
  private readonly plan: Plan
  /** Gives access to the simulated clock and processes. */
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
    const now = this.stage.now()
    if (now <= this.plan.duration) {
      const isUp = (id: NodeId): boolean => this.isUp(id)
      const suspects = (id: NodeId): boolean => suspicionsOf(node).includes(id)
      this.quality.observe(node.id, now, isUp, suspects)
    }

    // Strong accuracy means that a running process is never suspected. Only P promises that.
    if (classProperties[this.options.kind].accuracy !== 'strong') return undefined
    const wronglySuspected = suspicionsOf(node).find((id) => this.isUp(id))
    return wronglySuspected === undefined ? undefined : `${node.id} suspects ${wronglySuspected}, which runs`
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
   * Crashes the processes outside the core, if the run uses the gossip detector.
   *
   * With that detector, each process tells the others whom it suspects, and they always believe it. A process outside
   * the core may be able to send but not receive. It would suspect all others forever, and make the core suspect them
   * too. The gossip detector assumes that no process makes such lasting mistakes, so this would be an unfair test.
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
