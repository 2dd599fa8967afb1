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
 * Returns how long completeness and accuracy must hold in a run, before they are taken to hold forever. An accrual
 * detector with a low threshold is designed to be wrong at times (once in ten heartbeats at φ = 1), so it only has to
 * be right at one moment.
 */
function stablePeriod(options: DetectorOptions): Milliseconds {
  const hasLowThreshold = options.kind === 'accrual' && options.threshold < 8
  return hasLowThreshold ? 0 : 3 * pace
}

/** Follows one run: it checks the detectors' completeness and accuracy, and measures their quality. */
export class ClassChecker {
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
    const now = this.stage.now()
    if (now <= this.plan.duration) {
      const isUp = (id: NodeId): boolean => this.isUp(id)
      const suspects = (id: NodeId): boolean => suspicionsOf(node).includes(id)
      this.quality.observe(node.id, now, isUp, suspects)
    }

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
